// Package retention bounds the age, number and size of the ended tasks that a master has on disk.
//
// Its items are the ended runs in the journal, and the ended tasks outside the journal that have files. An item stays while
// a client may fetch its files (item.go), while its job is retried (rounds.go), and while another run needs it (recipe.go).
// After that it goes by the limits (remove.go), or earlier on a full disk (space.go).
//
// The files, values and output that a client has received leave their item (files.go). They stay while there is room, and
// give way before anything that is still needed (delivered.go).
//
// The package has no lock, and never blocks. The master's lock guards a Store and its items.
package retention
