// Package metadatapb is the form of metadata records in the metadata log and in its snapshots:
// records.proto and the code generated from it. Only core/cluster/metadata reads it; other packages use
// metadata.Record.
package metadatapb

//go:generate sh -c "cd ../../../.. && go tool -modfile=tools/go.mod buf generate --path core/cluster/metadata/metadatapb"
