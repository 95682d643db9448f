package master

// census is a recount of the tasks of a Master, for checkLocked. Master.mu guards it.
type census struct {
	states   Counts
	listed   Counts // without ephemeral tasks
	inQueues int
	onDisk   int

	runs map[*Run]*runCensus
	refs map[*worker]int
}

// runCensus is the recount of one run.
type runCensus struct {
	states Counts // of the tasks in memory
	paced  int
	onDisk int
}

func (m *Master) takeCensusLocked() *census {
	c := &census{runs: map[*Run]*runCensus{}, refs: map[*worker]int{}}
	for _, r := range m.runs {
		c.addRun(r)
	}
	for _, t := range m.tasks {
		c.addTask(t)
	}
	return c
}

// addRun counts what r has apart from its tasks in memory, once.
func (c *census) addRun(r *Run) *runCensus {
	if counted := c.runs[r]; counted != nil {
		return counted
	}

	counted := &runCensus{}
	c.runs[r] = counted

	counted.onDisk = r.set.unloaded()
	c.onDisk += counted.onDisk

	return counted
}

func (c *census) addTask(t *task) {
	run := c.addRun(t.run)

	state := t.state()
	*c.states.of(state)++
	*run.states.of(state)++
	if !t.run.Options.Ephemeral {
		*c.listed.of(state)++
	}

	if t.Queued() {
		c.inQueues++
	}
	if t.isPaced() {
		run.paced++
	}
	if t.phase.IsBeforeQueue() {
		c.refs[t.bound()]++
	}
}
