package schema

// SizeHeader has the size of an upload without Content-Length. On a full disk, the agent removes ended jobs for an upload
// only if it knows that the upload then fits.
const SizeHeader = "Scagent-Size"

// CacheHeader, with the value 1, makes an upload stay in the cache after its tasks. Older agents ignore it.
const CacheHeader = "Scagent-Cache"

// The errors of this file explain why a host gets no answer about the jobs of the keepers. They state only what the
// host has seen.

// IncompleteHeader is set on a list that lacks the jobs of the keepers, because they have not answered.
const IncompleteHeader = "Scagent-Incomplete"
