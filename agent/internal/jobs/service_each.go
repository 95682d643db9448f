package jobs

// each returns the results of f for the elements of a list.
func each[From, To any](list []From, f func(From) To) []To {
	out := make([]To, len(list))
	for i, e := range list {
		out[i] = f(e)
	}
	return out
}
