package membership

// Traits are flags that a node announces in its metadata.
type Traits byte

// The traits are the bits of the flags in the metadata.
const (
	// Replicated marks a node that moves between hosts with its state. Its newest boot represents it, and older ones
	// are no copies.
	Replicated    Traits = 1 << 2
	Keeper        Traits = 1 << 3 // the host has a replica of such a node
	KnowsKeepers  Traits = 1 << 4 // its version knows these traits
	KnowsRemovals Traits = 1 << 5 // its version can receive the secret of a removal
	Transient     Traits = 1 << 6 // it has a new id at each start

	allTraits = Replicated | Keeper | KnowsKeepers | KnowsRemovals | Transient
)

// Has reports whether t includes a trait.
func (t Traits) Has(trait Traits) bool { return t&trait != 0 }

// SetTrait adds or removes a trait of this node.
func (p *Pool) SetTrait(trait Traits, has bool) {
	p.changeMeta(func(m *meta) {
		m.traits &^= trait
		if has {
			m.traits |= trait
		}
	})
}
