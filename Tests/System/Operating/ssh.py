"""An `ssh` for the machines of a test, so that it can paste a block exactly as the manual prints it.

The program sends its command to the test's process, which runs it on the other machine.
"""

import json
import socketserver
import threading

SERVER = "10.0.1.1", 22

PROGRAM = f"""#!/usr/bin/env python3
import json, socket, sys
words = sys.argv[1:]
given = "" if words[0] == "-n" or sys.stdin.isatty() else sys.stdin.read()
name, *command = words[1:] if words[0] == "-n" else words
with socket.create_connection({SERVER!r}) as connection:
    connection.sendall(json.dumps([name, " ".join(command), given]).encode() + b"\\n")
    status, output = json.load(connection.makefile())
print(output, end="")
sys.exit(status)
"""


def provide_ssh(hosts):
    """Lets each of these machines run commands on the others."""
    class Session(socketserver.StreamRequestHandler):
        def handle(self):
            name, command, given = json.loads(self.rfile.readline())
            [host] = [host for host in hosts if host.name == name]
            done = host.enter("sh", "-c", command, given=given)
            self.wfile.write(json.dumps([done.returncode, done.stdout]).encode())

    threading.Thread(target=socketserver.TCPServer(SERVER, Session).serve_forever, daemon=True).start()
    for host in hosts:
        host.write("/usr/local/bin/ssh", PROGRAM, 0o755)
