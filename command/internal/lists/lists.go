package lists

// Map returns the results of f for the elements of a list.
func Map[From, To any](list []From, f func(From) To) []To {
	var results []To
	for _, e := range list {
		results = append(results, f(e))
	}
	return results
}

// Entry returns the value of a key. It adds a zero value if the map lacks the key.
func Entry[K comparable, V any](m map[K]*V, key K) *V {
	if m[key] == nil {
		m[key] = new(V)
	}
	return m[key]
}

// Convert converts a list of strings to another string type, such as roles.
func Convert[To, From ~string](list []From) []To {
	return Map(list, func(w From) To { return To(w) })
}
