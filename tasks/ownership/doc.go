// Package ownership decides which jobs belong to a user. It is not part of the stable API.
//
// A job shows its owner as USER@HOST, with the name that the host had at the submission. That name is not an identity: a
// laptop gets another one in each network, and another host may then get the old one. So an agent remembers the names of
// its host, and a job belongs to a user if it has one of these names and was submitted through that node.
//
// A hash cannot be compared with several names. Keys that cover the owner therefore use the first name of the host.
package ownership
