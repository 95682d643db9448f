package api

// CacheRequest selects the hosts whose caches /v1/cache lists or clears. The zero value selects the
// agent's own host.
type CacheRequest struct {
	On    []string // names, ids or patterns
	All   bool
	Clear bool // first remove the entries that are not in use
}

// MaxCacheEntries limits HostCache.Entries.
const MaxCacheEntries = 1000

// HostCache describes what one host caches on disk for later tasks.
type HostCache struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Error string `json:"error,omitempty"` // why the host didn't answer; the fields below are then empty

	BudgetBytes int64        `json:"budget_bytes"`
	Kept        CacheSum     `json:"kept"`
	Removed     CacheSum     `json:"removed"` // what this request removed
	Entries     []CacheEntry `json:"entries"` // the entries that remain, largest first
}

// CacheSum is the count and total size of a set of cache entries.
type CacheSum struct {
	Count int   `json:"count"`
	Bytes int64 `json:"bytes"`
}

// CacheEntry is a file or a directory in a cache. It deliberately omits the hash, because any
// member that knows a hash can read the contents.
type CacheEntry struct {
	Kind    string `json:"kind"`
	Label   string `json:"label,omitempty"` // a human-readable description
	Bytes   int64  `json:"bytes"`
	LastUse *Time  `json:"last_use"`
	InUse   bool   `json:"in_use"`
}
