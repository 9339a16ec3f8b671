import RaftPOSIX

StandardStream.openMissing()
ThisProcess.exit(Program.run(ThisProcess.arguments))
