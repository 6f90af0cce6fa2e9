// Package compare tests `quorate compare` from a user's point of view: backends with a planted
// fault are found, one that is compared with itself is not, and the report is opened in a
// browser. The tests have the build tag integration.
package compare
