package budget

// SetIdleProcesses sets the function that ends idle processes that hold entries, such as warm
// interpreters. Clear and Attempt.MakeRoom call it. So do Shrink and Budget.MakeRoom, if there are
// no unused entries.
func (b *Budget) SetIdleProcesses(end func()) {
	if b == nil {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.endIdle = end
}

func (b *Budget) endIdleProcesses() {
	b.mu.Lock()
	end := b.endIdle
	b.mu.Unlock()

	if end != nil {
		end()
	}
}
