// Package host runs a consensus backend for the broker, and is its consensus.Client. [Launch]
// starts the backend's process and connects through go-plugin. [Host.Run] supervises it: it restarts the
// process after a crash, kills it when it hangs, and gives up when another start would not help.
//
// Neither process outlives the other. If the host dies, the plugin sees EOF on an inherited pipe and exits. If Run's
// context ends, the plugin is asked to stop, and is killed if it does not. An external plugin runs below a keeper, a second
// instance of the current executable, which kills every process that the plugin leaves behind.
//
// Groups are named in the [Spec], or opened and destroyed at run time with OpenGroup and DestroyGroup. The host reopens
// both kinds after a restart.
//
// [InProcess] provides the same client over the same server code without a process, for tests. [Embed] does so in
// place of [Launch].
package host
