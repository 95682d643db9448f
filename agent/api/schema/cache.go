package schema

// CacheRequest selects the hosts of /v1/cache. The zero value selects the agent's own host.
type CacheRequest struct {
	On    []string // names, ids or patterns
	All   bool
	Clear bool // first remove the entries that are not in use
}

// MaxCacheEntries limits HostCache.Entries.
const MaxCacheEntries = 1000

// HostCache is what one host keeps on disk for later tasks.
type HostCache struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Error string `json:"error,omitempty"` // why the host has not answered; the fields below are then empty

	BudgetBytes int64        `json:"budget_bytes"`
	Kept        CacheSum     `json:"kept"`
	Removed     CacheSum     `json:"removed"` // by this request
	Entries     []CacheEntry `json:"entries"` // of those that are kept, the largest first
}

// CacheSum is the number and the size of some entries.
type CacheSum struct {
	Count int   `json:"count"`
	Bytes int64 `json:"bytes"`
}

// CacheEntry is a file or a directory in a cache. It has no hash, because a member that knows a hash can read the contents.
type CacheEntry struct {
	Kind    string `json:"kind"`
	Label   string `json:"label,omitempty"` // for people
	Bytes   int64  `json:"bytes"`
	LastUse *Time  `json:"last_use"`
	InUse   bool   `json:"in_use"`
}
