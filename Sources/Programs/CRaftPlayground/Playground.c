#include "CRaftPlayground.h"

// CRaftPage/Page.c explains why the files are embedded by the C compiler.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const char style[] = {
#embed "Source/playground.css"
    , 0};

static const char script[] = {
#embed "Source/arrows.js"
    ,
#embed "Source/observed.js"
    ,
#embed "Source/rules.js"
    ,
#embed "Source/sentences.js"
    ,
#embed "Source/facts.js"
    ,
#embed "Source/present.js"
    ,
#embed "Source/narration.js"
    ,
#embed "Source/datagrams.js"
    ,
#embed "Source/walls.js"
    ,
#embed "Source/stretched.js"
    ,
#embed "Source/picture.js"
    ,
#embed "Source/logs.js"
    ,
#embed "Source/peers.js"
    ,
#embed "Source/experiments.js"
    ,
#embed "Source/slowmotion.js"
    ,
#embed "Source/replay.js"
    ,
#embed "Source/layout.js"
    ,
#embed "Source/connection.js"
    ,
#embed "Source/cursor.js"
    ,
#embed "Source/playground.js"
    , 0};

const char *playground_style(void) { return style; }

const char *playground_script(void) { return script; }
