import RaftPOSIX

StandardStream.reserveClosedDescriptors()
ThisProcess.exit(Raftctl.run(ThisProcess.arguments))
