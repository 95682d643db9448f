package release

import "github.com/scagent/scagent/tasks"

// Peer is what another node has shown of itself. A caller sets the fields that it can see.
type Peer struct {
	// Announced is the release that the node has named. Agents do so since release 6, and keepers since release 5.
	Announced Number

	// Earlier releases show only these signs. The list does not grow.
	RunsCheckpoints   bool // in the document of a worker
	KnowsEnvironments bool // likewise: it says whether it runs setups or images
	KnowsRemovals     bool // in the traits of a member
	KnowsKeepers      bool // likewise
	NamesOwners       bool // in the answers of its API
	AcceptsOrigins    bool // in the requests to its API
}

// Of returns the release of a peer. If the peer has not named it, that is the oldest release with its signs.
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

// Worker returns what the document of a worker shows.
func Worker(w *tasks.Worker) Peer {
	return Peer{
		Announced:         Number(w.Release),
		RunsCheckpoints:   w.Checkpoints,
		KnowsEnvironments: w.Setups || w.Images != "" || w.NoImages != "",
	}
}
