package release

import "github.com/scagent/scagent/tasks"

// Peer collects the evidence from which Of determines another node's release. A caller sets the
// fields that it can observe.
type Peer struct {
	// Announced is the release that the node has reported. Agents report it since release 6, and
	// keepers since release 5.
	Announced Number

	// Earlier releases can be recognized only by these signs. No more will be added.
	RunsCheckpoints   bool // from a worker's description, or a member's document
	KnowsEnvironments bool // from a worker's description, which says whether it runs setups or images
	KnowsRemovals     bool // from a member's traits
	KnowsKeepers      bool // from a member's traits
	NamesOwners       bool // its API responses include owners
	AcceptsOrigins    bool // its API accepts origins in requests
}

// Of returns a peer's release. If the peer has not announced it, Of returns the oldest release that
// matches the signs in p.
func Of(p Peer) Number {
	switch {
	case p.Announced != Any:
		return p.Announced
	case p.RunsCheckpoints:
		return Five
	case p.KnowsEnvironments, p.KnowsRemovals, p.NamesOwners:
		return Four
	case p.KnowsKeepers, p.AcceptsOrigins:
		return Three
	}
	return Two
}

// Worker returns the evidence about a worker's release that its description w contains.
func Worker(w *tasks.Worker) Peer {
	return Peer{
		Announced:         Number(w.Release),
		RunsCheckpoints:   w.Checkpoints,
		KnowsEnvironments: w.Setups || w.Images != "" || w.NoImages != "",
	}
}
