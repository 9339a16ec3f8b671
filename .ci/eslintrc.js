// The lint of JavaScript files, which `javascript_lint` in .ci/run applies.
/* eslint-env node */
const fs = require("fs");

/** Returns the top-level names of the scripts in some folders. A page runs all its scripts in one scope. */
function sharedNames(folders) {
  const text = folders.flatMap((folder) => fs.readdirSync(folder).map((name) => fs.readFileSync(`${folder}/${name}`)));
  const names = [...text.join("\n").matchAll(/^(?:class|function|const|let) (\w+)/gm)].map((match) => match[1]);
  return Object.fromEntries(names.map((name) => [name, "readonly"]));
}

module.exports = {
  root: true,
  extends: "eslint:recommended",
  env: { browser: true, es6: true },
  parserOptions: { ecmaVersion: 2022 },
  globals: sharedNames(["Sources/Programs/CRaftPage/Source", "Sources/Programs/CRaftPlayground/Source"]),
  rules: {
    "eqeqeq": "error",
    "max-len": ["error", 120],
    "no-redeclare": ["error", { builtinGlobals: false }],
    "no-unused-vars": ["error", { vars: "local" }],
    "no-var": "error",
    "prefer-const": "error",
    "semi": "error",
  },
};
