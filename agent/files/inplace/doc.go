// Package inplace applies the changes of tasks to the directory of their tasks.Project. It is not part of the stable API.
//
// The caller receives the files of one task into a stage, a directory at the top of the project. Directory.Deliver then takes
// these steps, under a lock that all commands of the user share:
//
//  1. It adds a record to the stage, and renames that to .scagent-delivery. From then on any command can finish the delivery.
//  2. It moves each entry to its place, unless that would lose something (placement.go).
//  3. If all has arrived, it moves the removed files to the user's cache (removal.go, trash.go).
//  4. It places the entries whose names step 3 has freed.
//  5. It notes the task in a ledger, so that it is delivered once (ledger.go, joblog.go).
//  6. It moves what is left in the stage to .scagent-conflicts.
//
// Each step can be repeated: an entry that has left the stage is done, and a marker says that step 3 is. A delivery that
// changes sent files syncs the stage before step 2, and the changed directories before steps 3 and 5.
package inplace
