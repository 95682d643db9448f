package membership

import (
	"sync"
	"time"
)

// Search is for scagent's own use. It reports a node's progress in finding its pool since it
// started, through its seeds (the addresses to join) and the members that it remembers. By the time
// that Search reports an answer, the members learnt from that answer are in the member list.
type Search struct {
	Elapsed time.Duration // time since Start

	UntriedSeeds int  // number of seeds whose first attempt hasn't finished
	TriesPeers   bool // the first attempt to reach the remembered members hasn't finished

	SeedAnswered bool // another node has answered at a seed's address
	SeedIsSelf   bool // a seed resolves to one of this node's own addresses
}

// Search is for scagent's own use. It returns the progress of this node's first search for its
// pool, or the zero value before Start.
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

// noteSearch applies change to the Pool's Search. It first waits until the member list reflects all
// answers so far.
func (p *Pool) noteSearch(change func(*Search)) {
	p.awaitView()

	p.search.mu.Lock()
	defer p.search.mu.Unlock()
	change(&p.search.Search)
}
