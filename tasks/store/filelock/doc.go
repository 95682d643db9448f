// Package filelock locks open files against other processes.
//
// There are two kinds of locks. Both belong to the open file, so they end with the process at the
// latest.
//
//   - A plain lock (TryLock, Share) uses flock(2) or LockFileEx. On Unix it also works for a
//     directory.
//   - A claim (TryClaim) is a lock that other processes can check for with CheckClaim. On Linux it
//     uses F_OFD_SETLK, so that a check never makes a TryClaim fail. On other systems it is a plain
//     lock.
//
// On Linux the two kinds do not exclude each other. All releases must therefore use the same kind
// of lock for a given file.
package filelock
