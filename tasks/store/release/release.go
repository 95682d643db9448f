// Package release records which features each release of scagent supports, so that nodes of
// different releases can work together.
//
// It is one of scagent's building blocks, and isn't meant for direct use, though its exported names
// stay compatible.
//
// The table in features.go says which release added each feature, and how to tell that a job, a
// task's spec or a request uses it. [Of] returns the release of another node. No other package
// infers one of a node's features from another.
package release

// Number is the number of a release in docs/reference/compatibility.md.
type Number uint8

const (
	// Any marks data that every release can read, or can safely ignore.
	Any Number = 0

	Two    Number = 2  // 78c09cb, the oldest that shares a pool with later ones
	Three  Number = 3  // 27af0c7
	Four   Number = 4  // 54a17e2
	Five   Number = 5  // 3939a02
	Six    Number = 6  // 9e6bc524
	Seven  Number = 7  // 7133ab69
	Eight  Number = 8  // 59aa6e19
	Nine   Number = 9  // 77ac944c
	Ten    Number = 10 // a9659a2e
	Eleven Number = 11 // b8f5c285
	Twelve Number = 12

	// Deprecated: Use Current. The stable API exposes Number, so the values of its constants cannot change.
	This = Five
)

// Current is the release of this program. Its value grows with each release, and so is exempt from
// the compatibility promise. It is an untyped constant, because the constants of type Number cannot
// change.
const Current = 12

// Has reports whether the release has a feature.
func (n Number) Has(f *Feature) bool { return n >= f.Since }

// Need is the oldest release that can run a job, and the reason why.
type Need struct {
	Release Number
	For     string // the part of the job that needs it, such as "-setup"
}

// Max returns whichever of n and other needs the newer release, or n if both need the same.
func (n Need) Max(other Need) Need {
	if other.Release > n.Release {
		return other
	}
	return n
}
