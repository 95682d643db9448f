package agent

// ForgetKnown forgets the key of a member, as if this agent had never seen it.
func (a *Agent) ForgetKnown(id string) {
	a.removals.mu.Lock()
	defer a.removals.mu.Unlock()
	delete(a.removals.state.Known, id)
}
