//go:build race

package journal

// stride is the factor by which exhaustive tests skip cases. The race detector makes them about ten
// times slower, and finds nothing in them because they have one goroutine.
const stride = 5
