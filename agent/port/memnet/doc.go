// Package memnet is a network inside a process. Tests use it in place of the real one of package
// port.
//
// A Network has machines, each with one IP address. A Host is a process on a machine. It listens
// and dials, and implements port.Network. Connections behave like TCP: they are buffered, have
// deadlines, and close each direction separately. Packets behave like UDP: they get lost when the
// receiver is slow. Addresses are *net.TCPAddr and *net.UDPAddr.
//
//	n := memnet.New()
//	a, err := port.Open(ctx, port.Config{Bind: "10.0.0.1", Network: n.Host("10.0.0.1")})
//	b, err := port.Open(ctx, port.Config{Bind: "10.0.0.2", Network: n.Host("10.0.0.2")})
//	n.Cut("10.0.0.1", "10.0.0.2") // pull the cable
//
// Bind an agent to the address of its host. With 0.0.0.0 it would announce an address of the real
// machine.
//
// # Faults
//
//	Cut, CutOneWay   a pulled cable: silence, no errors; Heal undoes it
//	Firewall         no incoming connections, and only packets that are answers
//	Reset            breaks connections; both processes continue
//	SetDelay         latency in each direction
//	SetRate          a narrow link, shared by all traffic of a machine
//	SetLoss          loses some packets
//	Host.Kill        kill -9: connections break, dials are refused
//	Host.Vanish      a power failure: silence
//
// Streams lose nothing in a cut. Written data waits until the cut heals, and Write waits when the
// buffer is full. Packets that are sent meanwhile are lost. Traffic within a machine is never cut,
// delayed, narrowed or lost.
//
// Network.Traffic counts the packets, bytes and connections of each machine.
//
// # Time
//
// The package works in a bubble of testing/synctest: all waiting is durably blocking. Create the
// Network in the bubble that uses it. A Network has no goroutines, only timers for data on its way.
// The clock stops when the function of the bubble returns. With a delay or a rate, the data
// that was sent last does not arrive then, and neither does the end of a stream.
package memnet
