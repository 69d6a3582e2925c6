// A dump of all state that is reachable from a value, including private fields. It knows nothing of Raft.
package main

import (
	"flag"
	"reflect"
	"runtime"
	"sort"
	"strconv"
	"strings"
)

var omit = flag.String("omit", "", "names of the fields to leave out of the dump, with commas between them")
var kept = map[reflect.Type][]int{}

func dump(value any) string { return string(walk(make([]byte, 0, 1024), reflect.ValueOf(value))) }

// fields returns the indices of the fields of a struct that are not omitted.
func fields(kind reflect.Type) []int {
	indices, known := kept[kind]
	if !known {
		for i := 0; i < kind.NumField(); i++ {
			if !strings.Contains(","+*omit+",", ","+kind.Field(i).Name+",") {
				indices = append(indices, i)
			}
		}
		kept[kind] = indices
	}
	return indices
}

// walk appends v to out. It does not record aliases or the variables of closures, and v must have no cycle.
func walk(out []byte, v reflect.Value) []byte {
	switch kind := v.Kind(); {
	case !v.IsValid(): // the target of nil
	case v.CanInt():
		out = strconv.AppendInt(out, v.Int(), 10)
	case v.CanUint():
		out = strconv.AppendUint(out, v.Uint(), 10)
	case kind == reflect.Bool:
		out = strconv.AppendBool(out, v.Bool())
	case kind == reflect.String:
		out = strconv.AppendQuote(out, v.String())
	case kind == reflect.Func:
		out = append(out, runtime.FuncForPC(v.Pointer()).Name()...)
	case kind == reflect.Pointer || kind == reflect.Interface:
		out = walk(out, v.Elem())
	case kind == reflect.Struct:
		for _, i := range fields(v.Type()) {
			out = walk(out, v.Field(i))
		}
	case kind == reflect.Slice || kind == reflect.Array:
		out = append(strconv.AppendInt(out, int64(v.Len()), 10), ':')
		for i := 0; i < v.Len(); i++ {
			out = walk(out, v.Index(i))
		}
	case kind == reflect.Map:
		var items []string
		for each := v.MapRange(); each.Next(); {
			items = append(items, string(walk(walk(nil, each.Key()), each.Value())))
		}
		sort.Strings(items)
		out = append(out, "{"+strings.Join(items, "")+"}"...)
	default:
		panic("cannot dump a " + v.Type().String())
	}
	return append(out, ',')
}
