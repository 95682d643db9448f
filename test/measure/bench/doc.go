// Bench compares scagent with the alternatives that its users have, and with the limits of the
// machine. It measures all of them in one run and prints the ratios.
//
//	go run . [-rows noop,latency,…] [-runs 5] [-only NAME] [-scagent FILE] [-cpu] [-v]
//
// It is a module of its own, so that scagent does not depend on the other products. Each measured
// program runs in processes of its own: Bench starts itself as the worker, master, server or client
// that a row needs. The speed of a shared machine varies, so the parties of a row are measured in
// turns. Bench prints the median of the runs, their range, and the ratio of the medians.
//
// The rows N1 to N5 and file-trip connect two network namespaces of their own, and need root, ip, tc and
// GNU parallel. -scagent chooses the program for them, and for the other rows that run its commands.
//
// All other connections are on loopback. Bench writes only to temporary directories, except that agents
// of root have their sockets in /run/scagent. The rows of files need rsync, scp and sshd. The row "image"
// needs podman, runc and a static /bin/busybox. The rows K1 to K3 need Debian's postgresql-15.
package main
