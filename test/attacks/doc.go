// Package attacks runs the conformance kit's attacks on the algorithm, the cases numbered 36, on real plugins. They must
// find the planted bugs for which docs/plugins/simulation.md names a case, and nothing in a correct backend.
// It also runs other cases on a plugin with the habits of a wrapped library.
//
// These tests are apart from those of package planted, which run at the lowest priority.
package attacks
