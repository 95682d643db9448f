// Package retention tracks the space that a master's ended jobs use, and removes the data that
// package rules selects.
//
// A Store tracks items. An item is an ended run in the journal, or an ended task that has files but
// isn't in the journal (item.go). The runs of a retried job are removed together (rounds.go), and a
// run is kept while another run needs it (recipe.go). Once a client has received files, values or
// output, they are tracked separately from their item (files.go, delivered.go).
//
// review.go applies the rules. remove.go removes records, and bulk.go removes bulk, which means
// files, large values and long output. notes.go remembers when and why data was removed.
// projects.go removes the files of a project's earlier jobs.
//
// The package has no lock, and never blocks. The master's lock guards a Store and its items.
package retention
