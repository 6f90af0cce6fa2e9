package main

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/acl"
	"github.com/quorate/quorate/core/quota"
)

// entityFlags name the subject of a quota.
type entityFlags struct {
	user, clientID               string
	defaultUser, defaultClientID bool
}

func (f *entityFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.user, "user", "", "`name` of the user this command applies to; log in with --login")
	cmd.Flags().StringVar(&f.clientID, "client-id", "", "a client `id`")
	cmd.Flags().BoolVar(&f.defaultUser, "default-user", false, "each user without a quota of its own")
	cmd.Flags().BoolVar(&f.defaultClientID, "default-client-id", false, "each client id without a quota of its own")
}

func (f *entityFlags) entity(cmd *cobra.Command) (quota.Entity, error) {
	part := func(name string, isDefault bool) quota.Name {
		switch {
		case isDefault:
			return quota.Default
		case name != "":
			return quota.Named(name)
		}
		return quota.Name{}
	}
	if f.user == acl.UserPrefix { // an unset shell variable must not widen the command to all users
		return quota.Entity{}, cli.Usagef("--user %s has no name", f.user)
	}
	e := quota.Entity{User: part(userName(f.user), f.defaultUser), ClientID: part(f.clientID, f.defaultClientID)}
	return e, cmp.Or(refuseEmptyFlags(cmd), cli.MutuallyExclusive(cmd, "user", "default-user"), cli.MutuallyExclusive(cmd, "client-id", "default-client-id"))
}

func quotaKind(name string) (quota.Kind, error) {
	return quota.ParseKind(strings.NewReplacer("-", "_", ".", "_", " ", "").Replace(strings.ToLower(name)))
}

// quotaSettings also accepts commas between settings, as kafka-configs.sh writes them.
func quotaSettings(args []string) (ops []quotaOp, err error) {
	for setting := range strings.SplitSeq(strings.Join(args, ","), ",") {
		name, value, ok := strings.Cut(setting, "=")
		if !ok {
			return nil, fmt.Errorf("%q is not QUOTA=RATE (example: producer_byte_rate=1MB)", setting)
		}
		kind, err := quotaKind(name)
		if err != nil {
			return nil, err
		}
		rate, err := parseQuotaRate(kind, value)
		if err != nil {
			return nil, err
		}
		ops = append(ops, quotaOp{Key: kind.String(), Value: rate})
	}
	return ops, nil
}

var byteRateUnits = map[string]float64{"": 1, "b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30}

func parseQuotaRate(kind quota.Kind, value string) (float64, error) {
	text := strings.TrimSuffix(strings.ToLower(strings.ReplaceAll(value, " ", "")), "/s")
	number := strings.TrimRight(text, "kmgib%")
	rate, err := strconv.ParseFloat(number, 64)
	switch unit := text[len(number):]; {
	case kind == quota.Produce || kind == quota.Fetch:
		if err != nil || byteRateUnits[unit] == 0 {
			return 0, fmt.Errorf("%s is %q: use a number of bytes, such as 1000, 500KB or 10MiB", kind, value)
		}
		rate = math.Round(rate * byteRateUnits[unit])
	case err != nil, unit != "" && (unit != "%" || kind != quota.Request):
		return 0, fmt.Errorf("%s is %q: use a number", kind, value)
	}
	return rate, kind.Check(rate)
}

func quotaRemovals(names []string) (ops []quotaOp, err error) {
	if len(names) == 0 {
		for kind := range len(quota.Rates{}) {
			names = append(names, quota.Kind(kind).String())
		}
	}
	for name := range strings.SplitSeq(strings.Join(names, ","), ",") {
		kind, err := quotaKind(name)
		if err != nil {
			return nil, err
		}
		ops = append(ops, quotaOp{Key: kind.String(), Remove: true})
	}
	return ops, nil
}
