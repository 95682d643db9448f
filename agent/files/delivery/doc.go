// Package delivery writes the results of tasks on this host. It is not part of the stable API.
package delivery
