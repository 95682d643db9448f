//go:build race

package membership

// Under the race detector, two cores do not keep up with the timers of 64 nodes.
func init() { loopbackNodes = 16 }
