// Package ownership decides which jobs belong to a user.
//
// A job records its owner as USER@HOST, using the host's name at the time of submission. That name
// is not an identity: a laptop may get a different name on each network, and another host may then
// get the old one. So an agent remembers all the names that its host has had. A job belongs to a
// user if its owner has one of these names and it was submitted through that agent.
//
// A hash cannot be compared with several names, so keys that include the owner always use the
// earliest name of the host.
package ownership
