// Package configs turns a config file, the environment and flags into one Config.
//
// Later sources override earlier ones: defaults, file (YAML), environment, flags. A key is a path
// with slashes, such as consensus/timing/heartbeat. The names under kafka/ are Kafka's own,
// including their dots. As an environment variable the key is QUORATE_CONSENSUS__TIMING__HEARTBEAT:
// a double underscore for each slash, a single underscore for each dot in Kafka's names. Variables
// that begin with QUORATE_ but have no double underscore are ignored.
//
// The container image has defaults of its own (container.go). There, the KAFKA_ variables of the apache/kafka image are
// a further source, between the file and the environment; package kafkaenv translates them.
//
// Unquoted values follow YAML 1.2's core schema, including those under consensus/options: 010 is
// ten, and yes is not a boolean. Merge keys work too.
//
// Load reports every problem at once, with the line and column, the variable or the flag that it
// comes from. Explain returns the value, origin and meaning of every key. At the top of the repository,
// configs/quorate.yaml has all keys with their defaults, and configs/examples has files to start from.
//
// The package holds plain data. core/node maps it to the Config of each component.
package configs
