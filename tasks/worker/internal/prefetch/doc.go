// Package prefetch downloads the inputs of a worker's next tasks into its cache while the current
// tasks run.
//
// The worker tells a [Fetcher] which tasks it expects (Want), and when it no longer expects them
// (Forget). Runners open their inputs through Open. Prefetching is only an optimization: if a
// download fails, or its file has been evicted, Open fetches the input again and reports its own
// error.
//
// # Order
//
// Inputs are fetched in the order in which they are needed: first for running attempts, then for
// queued attempts, and then for announced tasks. A large input gets the connection to itself, and
// the next download connects just before it finishes. Small inputs, up to windowBytes in total, are
// downloaded concurrently, so that they share a round trip. When a runner needs a missing input, a
// large download for a later task is interrupted, and resumed afterwards.
//
// # Disk
//
// Inputs that no runner has opened yet may take up at most half of the cache, and a tenth of the
// space that would be free without them. The Fetcher checks this several times a second, and before
// a runner opens an input. While they take up more, it removes the inputs that are needed last.
//
// # Goroutines
//
// One goroutine runs while the Fetcher has inputs, and another for each download. Close waits for
// them.
package prefetch
