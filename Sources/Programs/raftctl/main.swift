import RaftPOSIX
import RaftControl

StandardStream.reserveClosedDescriptors()
ThisProcess.exit(Raftctl.run(ThisProcess.arguments))
