// Package bench measures a pool for `scagent bench`: latency, throughput, payloads and fan-out.
//
// A bench submits ephemeral tasks through the Go API of an agent, so its figures are those that an embedding program
// would see. It first checks that each group of figures has a worker (bench.go). Then it reports each figure as soon
// as it is measured (measure.go).
package bench
