package membership

// Traits is for scagent's own use. It is a set of flags that a member announces about itself.
type Traits byte

// These traits are for scagent's own use. Each value is a bit of the flags that a member announces.
const (
	// Replicated marks a node that moves between hosts along with its state, which is how the
	// keepers appear as a single member called "pool". Its newest process is always the one that is
	// listed. Older processes aren't reported as copies, and workers reject their connections.
	Replicated    Traits = 1 << 2
	Keeper        Traits = 1 << 3 // the host stores a replica of the Replicated node
	KnowsKeepers  Traits = 1 << 4 // its version of scagent supports keepers
	KnowsRemovals Traits = 1 << 5 // its version can receive the new secret when hosts are removed
	Transient     Traits = 1 << 6 // it gets a new id at each start

	allTraits = Replicated | Keeper | KnowsKeepers | KnowsRemovals | Transient
)

// Has is for scagent's own use. It reports whether t includes trait.
func (t Traits) Has(trait Traits) bool { return t&trait != 0 }

// SetTrait is for scagent's own use. It adds trait to the flags that this node announces, or
// removes it if has is false.
func (p *Pool) SetTrait(trait Traits, has bool) {
	p.changeMeta(func(m *meta) {
		m.traits &^= trait
		if has {
			m.traits |= trait
		}
	})
}
