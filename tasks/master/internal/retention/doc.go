// Package retention keeps the accounts of a master's ended jobs, and removes what package rules selects.
//
// Its items are the ended runs in the journal, and the ended tasks outside the journal that have files (item.go). The runs of a
// retried job go together (rounds.go), and a run stays while another needs it (recipe.go). The files, values and output that a
// client has received leave their item (files.go, delivered.go).
//
// review.go gives the facts to the rules. remove.go removes records, bulk.go removes bulk, and notes.go remembers when and why.
//
// The package has no lock, and never blocks. The master's lock guards a Store and its items.
package retention
