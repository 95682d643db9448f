package membership

import (
	"sync"
	"time"
)

// Search describes how far a node has got with finding its pool through seeds and remembered peers, since its start.
// The members that an answer has named are already in the member list.
type Search struct {
	Elapsed time.Duration // since Start

	UntriedSeeds int  // seeds whose first try hasn't ended
	TriesPeers   bool // the first try of the peers from an earlier start hasn't ended

	SeedAnswered bool // another node has answered at a seed
	SeedIsSelf   bool // a seed has one of this node's own addresses
}

// Search returns the progress of the first search for the pool. It is zero before Start.
func (p *Pool) Search() Search {
	p.search.mu.Lock()
	defer p.search.mu.Unlock()

	s := p.search.Search
	if started := p.started.Load(); started != nil {
		s.Elapsed = time.Since(*started)
	}
	return s
}

// firstSearch holds the Search of a Pool.
type firstSearch struct {
	mu sync.Mutex
	Search
}

// noteSearch changes the Search, after the member list has caught up with the answers so far.
func (p *Pool) noteSearch(change func(*Search)) {
	p.awaitView()

	p.search.mu.Lock()
	defer p.search.mu.Unlock()
	change(&p.search.Search)
}
