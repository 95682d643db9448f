package api

// SizeHeader gives the size of an upload that has no Content-Length. When the disk is full, the
// agent removes ended jobs to make space only if it knows that the upload will then fit.
const SizeHeader = "Scagent-Size"

// CacheHeader, with the value 1, keeps an upload in the cache after the tasks that use it have
// ended.
const CacheHeader = "Scagent-Cache"

// IncompleteHeader is set on a list response that is missing the keepers' jobs, because the keepers
// didn't answer.
const IncompleteHeader = "Scagent-Incomplete"

// MissingReplicas is the value of IncompleteHeader if the list lacks only the jobs of a replica of
// the program. Otherwise the value is "keepers".
const MissingReplicas = "replicas"
