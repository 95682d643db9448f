// Package release knows what differs between the releases of scagent. It is not part of the stable API.
//
// The table in features.go says which release has added a feature, and how a job, a spec or a request shows that it
// uses the feature. [Of] returns the release of another node. No other package derives one feature of a node from
// another.
package release

// Number is the number of a release in docs/reference/compatibility.md.
type Number uint8

const (
	// Any stands for data that every release reads, or ignores without harm.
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
	Eleven Number = 11

	// Deprecated: Use Current. The stable API exposes Number, so the values of its constants cannot change.
	This = Five
)

// Current is the release of this program. It has no type, which keeps it out of the stable API.
const Current = 11

// Has reports whether the release has a feature.
func (n Number) Has(f *Feature) bool { return n >= f.Since }

// Need is the oldest release that can run a job.
type Need struct {
	Release Number
	For     string // the part of the job that needs it, such as "-setup"
}

// Max returns the need for the newer release, or n if both need the same.
func (n Need) Max(other Need) Need {
	if other.Release > n.Release {
		return other
	}
	return n
}
