package port

// Strangers returns the number of connections without a first byte, or with an unfinished handshake.
func (p *Port) Strangers() int {
	p.strangers.mu.Lock()
	defer p.strangers.mu.Unlock()
	return len(p.strangers.places)
}
