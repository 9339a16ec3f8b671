import RaftPOSIX

StandardStream.reserveClosedDescriptors()
ThisProcess.exit(Program.run(ThisProcess.arguments))
