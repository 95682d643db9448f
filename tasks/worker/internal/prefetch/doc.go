// Package prefetch fetches the inputs of a worker's next tasks into its cache while the present ones run.
//
// The worker tells a Fetcher which tasks it expects (Want), and when it no longer does (Forget). Runners open their
// inputs through Open. Nothing depends on a download of the Fetcher: if it fails, or its file has left the cache, Open
// fetches the input again and reports its own error.
//
// # Order
//
// Inputs are fetched in the order in which they are needed: those of running attempts, then those of queued attempts,
// then those of announced tasks. A large input has the link for itself, and the next download connects just before its
// end. Small ones, up to windowBytes together, travel at the same time, so that they share a round trip. When a runner
// needs a missing input, a large download for a later task is interrupted, and continues afterwards.
//
// # Disk
//
// Inputs that no runner has opened yet take at most half of the cache, and a tenth of the space that would be free
// without them. The Fetcher checks this several times a second, and before a runner opens an input. It removes the
// inputs of the last tasks while they take more.
//
// # Goroutines
//
// One goroutine runs while the Fetcher has inputs, and one for each download. Close waits for them.
package prefetch
