"""The grammar of random programs: templates of source text, by the type of their value.

In a template, these words stand for further text:

- ``$int`` is an expression of a type, and ``$vint`` is a variable of that type. ``$s`` is a state.
- ``$i``, ``$j``, ``$k`` and ``$n`` are new names for two integers, a string and a node. Only a
  capitalized word, such as ``$Int``, can use them.
- ``$block`` is some statements. ``$Loop`` is the body of a loop, and ``$Body`` that of a function.

A template may begin with marks:

- ``.`` It ends the recursion.
- ``~`` It goes through a set or a frozendict, or lazily through a list that may be a variable. So
  its capitalized words have no effect, and raise no exception.
- ``*`` It has an effect, if only that it notes what it is ``asked``.
- ``!`` It is unsafe: it may raise an exception, or make the evaluator give up.
- ``=`` It assigns to a variable or returns, which a nested function does not.

No program depends on the order of a ``set``, a ``fset`` or a ``map``. A ``dict`` has an order.

The types ``alike``, ``odd`` and ``endless`` have the user's own equality, other methods and
iteration: see :mod:`.own_methods`. An ``operand`` has any type, and is mostly opened.
"""


def _lines(text: str) -> list[str]:
    return [line.strip() for line in text.strip().splitlines()]


def _paragraphs(text: str) -> list[str]:
    return text.strip().split("\n\n")


EXPRESSIONS = {
    "int": _lines("""
        . 0
        . 1
        . 2
        . $s.count
        . $s.pair.low
        . $s.node.level
        . len($s.log)
        . $vint
        ($int + $int)
        ($int - $int)
        ($int * ($int % 3))
        ($int // 2)
        ($int % 3)
        (($int % 3) ** 2)
        ($int << 1 >> $int % 2)
        ($int & $int | $int ^ 1)
        (-$int + +$int + ~$int)
        int($int / 2)
        (Range($int, 1) @ Range(2, $int))
        ($int if $test else $int)
        ($int or $int)
        ($int and $int and $int)
        ($opt or 0)
        abs($int)
        int($bool)
        len($sized)
        $pair[$int % 2]
        $pair.high
        $pair.width()
        $pair.width(extra=$int)
        Pair.width($pair, $int)
        $pair.count($int)
        $node.level
        $node.last
        $node.total
        getattr($node, "level")
        getattr($node, "rank", $int)
        getattr($pair, "low" if $test else "high")
        $mode.value
        $s.load($str)
        ($tuple + (1,))[0]
        (0, *$tuple)[-1]
        ($list + [1])[-1]
        (2, 0, 1)[$int % 3]
        STEPS[$int % 3]
        $tuple.count($num)
        $list.count($int)
        ($tuple + (2,)).index(2)
        $map.get($str, $int)
        $dict.get($str, $int)
        PRICES.get($str, $int)
        ($map | {"a": $int})["a"]
        sum($iter)
        sum($list, $int)
        sum($fset, start=$int)
        sum($map.values())
        sum($dict.values())
        sum($Bool for $i in $iter)
        ~ sum($Int for $i in $set if $Test)
        ~ sum($Int for $k, $i in $map.items())
        ~ sum($Int for $i, $j in $s.mail)
        ~ sum($Int for $i in $s.sparse if $Test)
        ~ max(($Int for $n in $s.nodes.values()), default=0)
        min($int, $int)
        max($int, $int, $int, key=$fun)
        min($iter, default=$int)
        max($iter, key=$fun, default=$int)
        max($fset, default=-1)
        min([$int, *$list])
        next($iter, $int)
        next(chain($iter, [$int]))
        $fun($int)
        (lambda $i, $j=$int: $Int)($int)
        (lambda *$i, $j=$int: len($i) + $j)(*$tuple)
        weighted($int, *$tuple, scale=$int)
        weighted($int, second=$int, **{"x": $int, "scale": $int})
        depth($tuple[:4])
        twice_the_length($tuple)
        remembered($tuple)
        item_or($tuple, $int, $int)
        item_or($dict, $str, $int)
        unfollowed($int)
        reduce(operator.add, $tuple, 0)
        reduce(operator.sub, (x for x in $tuple), 0)
        Counter($iter)[$num]
        $counter[$str]
        $counter.get($str, $int)
        sum($counter.values())
        Checked(number=$int % 4).number
        replace(Checked(number=$int % 2, unit=$str), number=$int % 3).number
        Parity($int).number
        (len if $test else sum)($tuple)
        sum($vcounter.values())
        $vcounter.get($str, $int)
        sum($vgroups.get($str, ()))
        reduce(lambda $i, $j: $Int, $tuple, 0)
        (QUOTA - $operand)
        (QUOTA + $operand + (QUOTA | $operand) + (QUOTA & $operand) + (QUOTA <= $operand))
        (Quota($int) - $operand)
        (($tuple + Quota($int)) + ($fset - QUOTA) + ($map | QUOTA) + ($fset <= Quota($int)))
        replace(Quota($int), seats=$int).size
        (Tagged(1).tag + TAGGED.tag + Tagged($int).tag)
        replace(Doubled($int), number=$int).number
        copy.replace(Doubled($int), number=$int).number
        Lenient($int).xy
        ($alike, $alike).count($alike)
        * next($endless)
        * next($i for $i in $endless if $i % 3 == $s.count)
        * len($vgroups[$str])
        * noted($vlist, $int)
        * $vdict.setdefault($str, $int)
        * $vdict.pop($str, $int)
        ! (4 // $int)
        ! $tuple[$int]
        ! $list[$int]
        ! $map[$str]
        ! $dict[$str]
        ! ($opt + 1)
        ! max($iter)
        ! min($int, $int, default=0)
        ! next($iter)
        ! next($tuple, 0)
        ! Checked(number=$int + 2).number
        ! replace(Checked(number=$int % 2), number=$int + 2).number
        ! weighted($int, **$dict)
        ! weighted($int, scale=1, **{"scale": $int})
        ! weighted(*$tuple)
        ! Uncached($int).twice
        ! len({$alike, $alike, $alike})
        ! len({Near($s.count), Near($s.pair.low)})
        ! {Near($s.count): 1}.get(Near($s.pair.low), 0)
        ! Counter([$alike, $alike])[$alike]
        ! len(list(Unmeasured($tuple)))
        ! sum((0.1 * $s.count, 1e16, 0.1, -1e16, Quota($int)))
        *! [iter(probe, 1), 1][1]
        *! next(zip($endless, $tuple), (0,))[0]
        *! sum(islice($endless, 2))
        *! sum(takewhile(lambda x: x < 3, upwards($s.count)))
        ! partial(weighted, $int)($int)
        ! Meter().add($int)
        ! len(locals())
        *! $vlist.pop()
        *! $vlist.pop($int)
        *! $vdict.pop($str)
    """),
    "num": _lines("""
        . $s.one
        . True
        . 1.0
        . $s.flag
        $int
        $bool
        ONES[$int % 3]
        ($num * $num)
        ($num if $test else $num)
        ($num or $num)
        max($num, $num)
        min(($num, $num, $num))
        (0.0 * $int)
        sum(($bool, $bool), $bool)
        ! sum(($num, 0.1, $num, 1e16, 0.1, -1e16))
    """),
    "bool": _lines("""
        . $s.flag
        . ($s.count > 0)
        . ($s.owner is None)
        . ($s.name != "a")
        . $vbool
        (not $test)
        bool($test)
        ($bool and $bool)
        ($bool or $bool or $bool)
        ($int < $int)
        ($int <= $int < $int)
        ($int >= $int != $int)
        ($num == $num)
        ($any == $any)
        ($any != $any)
        ($sized == $sized)
        ($sized != $sized)
        ($tuple == $tuple)
        ($tuple < $tuple)
        ($tuple >= $pair)
        ($pair == $tuple)
        ($pair != $pair)
        ($list == $list)
        ($list <= $list)
        ($node == $node)
        ($node != $node)
        ($s.node == Node($s.node.level, $s.node.mode, $s.node.peer, $s.node.log))
        ($s == $state)
        ($map == $map)
        ($dict == $map)
        ($dict.keys() == $map.keys())
        ($dict.items() <= $map.items())
        ($fset == $set)
        ($fset != $fset)
        ($fset <= $set)
        ($set >= $fset)
        ($fset < $fset)
        (PRIMES <= $fset)
        $fset.issubset($tuple)
        $set.issubset($fset)
        $fset.issuperset($list)
        $set.issuperset($tuple)
        $fset.isdisjoint($tuple)
        $set.isdisjoint($iter)
        ($str in $counter)
        ($str in $vgroups.keys())
        ($counter == $counter)
        ($counter == $dict)
        ($counter <= $counter)
        ($num in $tuple)
        ($int not in $list)
        ($num in $fset)
        ($int in $set)
        ($int in {0, 2})
        ($int in Range($int, $int))
        ($str in $map)
        ($str not in $dict)
        ($str in $dict.keys())
        ($num in $map.values())
        (($str, $int) in $dict.items())
        ($pair in $s.mail)
        (($int, 1) in $s.mail)
        ($node in $s.nodes.values())
        ($mode is Mode.IDLE)
        ($mode is not $mode)
        ($mode in (Mode.BUSY, Mode.DONE))
        ($any is None)
        ($num is True)
        (type($any) is tuple)
        (type($node) is type($node))
        isinstance($any, tuple)
        isinstance($any, (Node, frozenset, list))
        isinstance($any, Pair | dict | None)
        isinstance($any, Mapping)
        isinstance($num, int)
        (Parity($int) == Parity($int))
        ((Parity($int), $int) != (Parity($int), $int))
        (Checked(number=$int % 3) < Checked(number=$int % 3))
        any($iter)
        all($list)
        any($Test for $i in $iter)
        all($Test for $i in $iter for $j in $Tuple[:3])
        ~ any($Test for $i in $fset)
        ~ any($Test for $i in $s.sparse)
        ~ all($Test for $k in $map)
        ~ all($Test for $k, $n in $s.nodes.items())
        ($alike == $alike)
        (($alike, $int) == ($alike, $int))
        bool(Ranked(Near($int)) == Ranked(Near($int)))
        ([$alike] != [$alike])
        ({"a": $alike} == {"a": $alike})
        ($alike in ($alike, $alike))
        ($alike in [$alike, $alike])
        ((Unique($s.count), 1) == (Unique($s.count), 1))
        ({"a": AtMost($s.count)} == {"a": AtMost($s.pair.low)})
        (Contrary($int) != Contrary($int))
        ((NAN, $int) == (NAN, $int))
        (NAN in [$num, NAN])
        bool(Lenient($int))
        * any($i % 3 == $s.count for $i in $endless)
        * frozenset({$s.count + 1}).issubset(upwards($s.pair.low - 2))
        ! (Ranked(NAN if $test else $int) == Ranked(NAN if $test else $int))
        ! (Node($s.count, peer=NAN) == Node($s.count, peer=NAN))
        ! (Ranked(NAN) in [Ranked(NAN), $int])
        ! (lambda x: (x, $s.count) == (x, 1))(Node($int, peer=NAN))
        ! (Ranked(AtMost($s.count)) == Ranked(AtMost($s.pair.low)))
        ! ((AtMost($s.count), 1) == ($s.count, *$tuple, 1, 1))
        ! ((AtMost($s.count), 1) in [($s.count, 1, 1)])
        ! (Ticket($s.count) == Ticket($s.count))
        ! ($odd == $odd)
        *! ($s.count + 2 in upwards($s.pair.low))
        ! ($int in $iter)
        ! ($list is $list)
        ! ($any < $any)
        ! ($any in $fset)
    """),
    "test": _lines("""
        . $s.flag
        . $s.log
        . $s.members
        . $s.owner
        $bool
        $bool
        $bool
        $any
        $sized
        ($test and $test)
        ($test or $test)
        Amount($int)
        Range($int, $int)
    """),
    "str": _lines("""
        . "a"
        . "b"
        . $s.name
        . $vstr
        NAMES[$int % 3]
        ($str if $test else $str)
        ($str + $str)[:2]
        $mode.name.lower()[0]
        (lambda x: f"{x}")($int)
        f"{$s.name!r}{$s.one!s:>{$s.count}}{$s.pair!a}"
        repr(($num, $num))
        str($list)
        repr($dict)
        "".join(str($i) for $i in $iter)
        "".join($dict)
        str.lower(f"<{Caseless($str)}>")
        max(sorted($map), key=$s.load, default="c")
        min(NAMES, key=lambda $k: $Int)
        next(iter($dict), "c")
    """),
    "opt": _lines("""
        . None
        . $s.owner
        . $s.node.peer
        . $vopt
        $int
        $map.get($str)
        $dict.get($str)
        ($int if $test else None)
        next(($i for $i in $iter if $Test), None)
    """),
    "mode": _lines("""
        . Mode.BUSY
        . $s.node.mode
        $node.mode
        Mode($int % 3)
        ($mode if $test else $mode)
    """),
    "pair": _lines("""
        . $s.pair
        . $vpair
        Pair($int, $int)
        Pair(high=$int, low=$int)
        Pair($int)
        Pair(*($tuple + (1,))[:2])
        $pair._replace(low=$int)
        Pair._make(($int, $int))
        ($pair if $test else $pair)
        max($s.mail, default=$pair)
        ! Pair(*$tuple)
        ! $pair._replace(middle=$int)
    """),
    "node": _lines("""
        . $s.node
        . $s.nodes["a"]
        . $vnode
        Node($int, $mode, $opt, $tuple)
        Leader($int, peer=$opt)
        type($node)($int)
        replace($node, level=$int)
        replace($node, log=$tuple, **{"mode": $mode})
        copy.replace($node, mode=$mode)
        $node.raised()
        $node.raised($int, mode=$mode)
        $s.nodes.get($str, $node)
        ($node if $test else $node)
        max($node, $node, key=lambda $n: $Int)
        unfollowed($node)
        ! $s.nodes[$str]
        ! replace($node, rank=$int)
    """),
    "tuple": _lines("""
        . ()
        . (2, 1)
        . $s.log
        . $s.log
        . $vtuple
        ($int,)
        ($int, $int)
        (*$iter, $int)
        ($tuple + $tuple)
        ((1,) + $tuple)
        ($pair + $tuple)
        ($tuple[:2] * ($int % 3))
        $tuple[1:]
        $tuple[:$int]
        $tuple[::-1]
        $tuple[$opt:$opt:2]
        $pair[$int:]
        $node.log
        tuple($iter)
        tuple($list)
        tuple($pair)
        tuple($dict.values())
        ($tuple if $test else $tuple)
        ($tuple or $tuple)
        sum((($i, $Int) for $i in $iter), ())
        max($tuple, $tuple)
        Link($tuple).ends
        replace(Link(($int, 1)), ends=$tuple).ends
        tuple(deque($tuple, maxlen=2))
        ($tuple + Mirror($int, $int))
        tuple(Backwards($tuple))
        ! ($tuple + $list)
    """),
    "list": _lines("""
        . []
        . [1, 0]
        . [$s.count]
        . list($s.log)
        . $vlist
        . $vlist
        [$int, $int]
        [*$iter, $int, *$list]
        list($iter)
        list($dict.values())
        [$Int for $i in $iter]
        [$Int for $i in $iter if $Test]
        [$Int for $i in $iter if $Test if $Test for $j in $Iter]
        [$Int for $k, $i in list($dict.items())[:4]]
        ~ [$Int for $i in $list]
        ~ [$Int for $k in $dict]
        [read() for read in [lambda: $Int for $i in $iter]]
        [read() for read in [lambda $i=$i: $Int for $i in $iter]]
        ($list + $list)
        (STEPS + $list)
        $list[:$int]
        $list[::-1]
        $list.copy()
        ($list if $test else $list)
        ($list or $list)
        same($list)
        Box($list).content
        ($list, $list)[$int % 2]
        {"x": $list}.get($str, $list)
        sorted($fset)
        sorted($iter, reverse=$bool)
        sorted($list[:5], key=$fun)
        sorted($map.values())
        sorted($s.sparse)
        [low for low, _ in sorted([Pair($int, $int), *zip($tuple, $list)], reverse=$bool)]
        [min(part, default=3) for part in sorted([$fset, $fset, $fset])]
        [len(part) for part in sorted([$list, $list], key=sum)]
        ! sorted([$opt, $opt], key=lambda x: x and 1)[:0]
        ! ($list[:2] * 2)
        ! unfollowed($list)
        ! [len(list(group)) for _, group in groupby($tuple)]
        ! reduce(operator.add, prefixes($iter), [])
        ! [sum(prefix) for prefix in prefixes($iter)]
    """),
    "iter": _lines("""
        . $s.log
        . range($s.count)
        . (0, 2)
        $tuple[:5]
        $list[:4]
        $pair
        range($int % 4)
        iter($tuple[:5])
        reversed($tuple[:5])
        reversed($list[:4])
        sorted($set)[:4]
        ($Int for $i in $iter)
        ($Int for $i in $iter if $Test)
        ($Int for $i, $j in enumerate($iter))
        ($Int for $i, $j in enumerate($iter, start=$bool))
        ($Int for $i, $j in zip($tuple[:4], $list))
        ($Int for $k, $i in zip(dict($dict), $tuple[:4]))
        ($Int for $i, $j in pairwise($tuple[:5]))
        ($Int for $i, $j in combinations($list[:3], 2))
        ($Int for $i, $j in permutations($tuple[:3], r=2))
        ($Int for $i, $j in product($tuple[:2], range(2)))
        ($Int for $i, $j in product($list[:2], repeat=2))
        ($Int for $i, $j in sorted($s.mail))
        map($fun, $iter)
        filter($fun, $iter)
        filter(None, $iter)
        chain($iter, $iter)
        until($iter, $int)
        accumulate($tuple[:4])
        accumulate($iter, max)
        chain.from_iterable(($iter, $iter))
        Bag($tuple[:4])
        Backwards($tuple[:4])
        islice($tuple, 2)
        ($iter if $test else $iter)
        * $viter
        ! ($Int for $i, $j in zip($tuple[:4], $list, strict=True))
        ! ($Int for $i, $j in zip($iter, $iter))
        ! map(operator.add, $iter, $iter)
        ! islice($iter, 1)
        ! $opt
    """),
    "fun": _lines("""
        . abs
        . (lambda x: x % 2)
        . (lambda x: x - $s.count)
        (lambda $i: $Int)
        $pair.width
        $tuple.count
        ($fun if $test else $fun)
        operator.neg
        * $vfun
        ! doubled($fun)
    """),
    "fset": _lines("""
        . frozenset()
        . PRIMES
        . $s.members
        . $s.members
        . $vfset
        frozenset($iter)
        frozenset($set)
        frozenset($map.values())
        ($fset | $fset)
        ($fset | {$int})
        ($fset - $set)
        (PRIMES - $fset)
        ($fset & $fset)
        ($fset ^ $set)
        $fset.union($iter, $list)
        $fset.difference($tuple)
        $fset.intersection($tuple)
        ($fset if $test else $fset)
        ~ frozenset($Int for $i in $fset if $Test)
        ! $fset.intersection(Shifted($tuple))
        ! $fset.union(Shifted($tuple))
        ! ($fset | $tuple)
    """),
    "set": _lines("""
        . set()
        . {1, 2}
        . set($s.members)
        . $vset
        . $vset
        {$int, $int}
        {*$iter, $int}
        set($list)
        {$Int for $i in $iter}
        ~ {$Int for $i in $set if $Test}
        ~ {$Int for $n in $s.nodes.values()}
        ($set | $fset)
        ($set - $set)
        $set.union($tuple)
        $set.difference($iter, $fset)
        $set.copy()
        ($set if $test else $set)
        ($set & $fset)
        $set.intersection($fset, $iter)
    """),
    "map": _lines("""
        . PRICES
        . $s.table
        . $s.table
        . $vmap
        frozendict($dict)
        frozendict(a=$int)
        frozendict(NewMapping($map) | $dict)
        frozendict(NewMapping($dict).items())
        frozendict((key, NewMapping($s.table).get(key, 0)) for key in NewMapping($map).keys())
        frozendict(a=sum(NewMapping($map).values()))
        ($map | $map)
        ($map | {$str: $int})
        $map.set($str, $int)
        $map.set("c", $int).delete("c")
        frozendict({**$map, $str: $int})
        ~ frozendict({$k: $Int for $k, $i in $map.items() if $Test})
        ~ frozendict(($k, $Int) for $k in $map.keys())
        ($map if $test else $map)
        ! $map.delete($str)
    """),
    "dict": _lines("""
        . {}
        . {"b": 1, "a": 0}
        . {$s.name: $s.count}
        . $vdict
        . $vdict
        {$str: $int, $str: $int}
        {**$dict, $str: $int, **$dict}
        {$Str: $Int for $i in $iter}
        {$k: $Int for $k in "cab" if $Test}
        ~ {$Str: $Int for $k, $i in $dict.items()}
        dict($dict)
        dict(sorted($map.items()))
        dict(zip(NAMES, $tuple))
        dict([($str, $int), [$str, $int]])
        dict(frozendict($dict) if $test else frozendict($dict))
        dict((frozendict($dict) if $test else frozendict($dict)) | $dict)
        dict($counter)
        {**$counter}
        dict($counter.items())
        {key: $counter[key] for key in $counter.keys()}
        {key: len(items) for key, items in $vgroups.items()}
        dict($counter.most_common(2))
        ($dict | $dict)
        ($dict | frozendict($dict))
        $dict.copy()
        ($dict if $test else $dict)
        (lambda **named: named)(b=$int, a=$int)
        ! dict($dict, c=$int)
        ! dict.fromkeys(NAMES, $int)
        ! dict(reversed($dict.items()))
        ! dict([$tuple])
    """),
    "counter": _lines("""
        . Counter()
        . Counter(NAMES[x] for x in $s.log)
        . $vcounter
        . $vcounter
        Counter($Str for $i in $iter)
        Counter($dict.keys())
        ($counter if $test else $counter)
        ! Counter($dict)
        ! ($counter + $counter)
        ! ($counter | $dict)
    """),
    "groups": _lines("""
        . defaultdict(list)
        . defaultdict(lambda: [$s.count])
    """),
    "sized": _lines("""
        . $s.log
        . $s.mail
        . ($s.extra or ())
        $tuple
        $pair
        $list
        $fset
        $set
        $map
        $dict
        $str
        $dict.items()
        $counter
        ($sized if $test else $sized)
    """),
    "any": _lines("""
        . $s.extra
        . $s.one
        $num
        $str
        $opt
        $mode
        $pair
        $node
        $tuple
        $list
        $fset
        $set
        $map
        $dict
        ($any, $any)
        [$any]
        Box($any)
        ($any if $test else $any)
        ($any or $any)
        ($any and $any)
        {$num: $any, $num: $any}
        {$num, $num}
        ({$num, 2} & frozenset([$num, $num, 3]))
        {$num}.intersection([$num, 2])
        frozenset([$num, 2]).union([$num], {$num}).difference([$int])
        Counter([$num, $num, $num])
        $counter
        [len(items) for items in $vgroups.values()]
        ({$num} | {$num, 2} - {$num})
        (frozenset([$num]) if $test else frozenset([$num]))
        (frozendict({$num: $num}) | {$num: $num})
        {($num, $int): $int, $pair: $int}
        {Parity($int), Parity($int)}
        sorted([$num, $num, $num])
        list(enumerate($dict.items()))
        list(zip($list, $dict.values(), $pair))
        Link($tuple)
        Checked(number=$int % 3)
        * sorted(Serial($i) for $i in $iter)
        * sorted([Ranked((Serial($s.count),)), Ranked((Serial($s.pair.low),))], reverse=$bool)
        * sorted($list, key=lambda x: Hand(x % 3))
        * sorted([Downward($int), Downward($int), $int])
        * (min(Serial($int), Serial($int), Serial($int)), max(map(Serial, $iter), default=0))
        sorted([($s.count, NAN), ($s.pair.low, NAN)])
        sorted([$int, NAN, $int])
        ! ($s.log + $s.node)
        ! ($s.node + $s.log)
        ! ($s.members <= [$s.count])
        ! ([$s.count] <= $s.members)
        ! ($s.members - $s.table)
        ! ($s.table & $s.members)
        ! {$any}
    """),
    "alike": _lines("""
        . Near($s.count)
        . Near($s.pair.low)
        . Unique($s.count)
        . NAN
        Near($int)
        Parity($int)
        Caseless($str.upper() if $test else $str)
        ($alike, $int)
        ($alike if $test else $alike)
    """),
    "odd": _lines("""
        . QUOTA
        . Mirror($s.count, 1)
        . Bag($s.log)
        AtMost($int)
        Contrary($int)
        Quota($int)
        Lenient($int)
        Backwards($tuple)
        Shifted($tuple)
        Caseless($str)
        Hand($int % 3)
        Ranked($alike)
    """),
    "endless": _lines("""
        . upwards($s.count)
        . handed_on($s.count)
        handed_on($int % 3)
        iter(Upwards($int % 3))
        iter(Upwards(1))
        Upwards($int % 3).method()
        unfollowed(Upwards($int % 3)).method()
        map(MAPPED, range($s.count, 9))
        filter(MAPPED, range(1, 9))
        chain(Upwards($int % 3))
        (x + 1 for x in $endless)
        (x for _, x in enumerate(Upwards($s.count)))
        ! hidden($int % 3)
        ! partial(upwards, $s.count)()
        ! Upwards(1).attribute
        ! iter(Indexed($int % 3))
        ! islice(Upwards(1), 9)
    """),
    "operand": _lines("""
        . $s.log
        . $s.members
        . $s.table
        . $s.node
        . [$s.count]
        $pair
        $tuple
        $list
        $set
        $dict
        $dict.keys()
        $counter
        $int
        $str
        $odd
    """),
    "stored": _lines("""
        . None
        . $s.extra
        . $s.members
        ("t", *$tuple[:2])
        frozenset(x % 4 for x in $fset)
        frozendict({key[:1]: x % 3 for key, x in $dict.items()})
        frozendict(a=("t", $int % 2), b=$fset & PRIMES)
        Link(($int % 2, $int % 2))
        Checked(number=$int % 3)
        Node($int % 2)
        Quota($int % 2)
        frozenset({Serial($int % 2), frozenset({$int % 2})})
        $mode
        ($stored if $test else $stored)
    """),
    "state": _lines("""
        . $s
        . replace($s, flag=not $s.flag)
        (lambda x: replace($s, count=x, one=ONES[x]))($int % 3)
        replace($state, flag=$bool, owner=$opt and 2)
        replace($state, name=NAMES[$int % 3])
        replace($state, pair=$s.pair._replace(high=$int % 4))
        replace($state, node=$s.node.raised($int))
        replace($state, node=$s.nodes["b"], nodes=$s.nodes | {"b": $s.node})
        replace($state, nodes=$s.nodes.set("a", replace($s.node, log=$s.log[:1], mode=$mode)))
        replace($state, log=tuple(x % 3 for x in $tuple[:4]))
        replace($state, log=$s.log[1:])
        replace($state, log=(*$s.log[-3:], $int % 4))
        replace($state, members=$s.members | {$int % 5})
        replace($state, members=$s.members - $set)
        replace($state, members=frozenset(x % 4 for x in $fset))
        replace($state, table=$s.table | {$str[:1]: $int % 4})
        replace($state, table=frozendict({key[:1]: x % 3 for key, x in $dict.items()}))
        ~ replace($state, table=frozendict({$k: $i for $k, $i in $s.table.items() if $Test}))
        replace($state, mail=$s.mail | {Pair($int % 3, $int % 2)})
        replace($state, mail=$s.mail - {$pair})
        replace($state, sparse=frozenset((x + 1) % 40 for x in $s.sparse))
        replace($state, extra=$stored)
        replace($state, extra=$stored)
        ($state if $test else $state)
    """),
}

# In these, ``$a`` and ``$b`` are new names of any type, and ``out`` is a list in the result.
STATEMENTS = _paragraphs("""
. out.append($any)

. pass

.= $vint = $int

= $vint = $vopt = $int

= $vint: int = $int

= $vbool = $bool

= $vstr = $str[:3]

= $vtuple = $tuple[:6]

= $vlist = $vlist

= $vlist = $list[:6] if $test else $vlist

= $vset = $set

= $vfset = $fset

= $vdict = $dict

= $vmap = $map

= $vnode = $node

= $vpair = $pair

= $viter = iter($iter)

= $vint, $vopt = $pair

= $vint, *$vlist = $int, *$tuple[:5]

= [*$vlist, ($vint, $vopt)] = [*$iter, $pair]

= $vint, $vdict[$str] = $int, $int

= $vint += $int

= $vint -= $int

= $vint %= 3

= $vtuple += $tuple[:2]

= $vlist += $list[:2]

= $vlist += $tuple[:2]

$a = [$s.count]
$a += Mirror($s.count, 1)
out.append($a)

= $vset |= $fset

= $vset -= $set

= $vfset |= $set

= $vfset -= $fset

= $vfset &= $fset

= $vdict |= $dict

= $vmap |= $dict

= out.append([$vint := $Int for $i in $iter])

= if ($vint := $int) > 1:
    $block

$vlist.append($int)

$vlist.append($int)

$vlist.extend($iter)

$vlist.insert($int, $int)

$a = $vlist
if $a:
    out.append($a.pop())

$a = $vlist
if len($a) > 1:
    out.append($a.pop($int % 2))

$a = $vlist
if $a:
    $a[$int % 1 - 1] = $s.count

$a = $vlist
if $a:
    $a[0] += $s.count

$a = $vlist
if $a:
    del $a[0]

$a = $vlist if $test else $vlist
$a.append($int)

$a = Box($vlist), {"x": $vset}
$a[0].content.append($int)
$a[1]["x"].add($int)

$a = {}
for $i in $iter:
    $a.setdefault($Int % 2, []).append($i)
out.append($a)

$vset.add($int)

$vset.discard($num)

$vset.update($iter, $fset)

$a, $b = $vset, $int
if $b in $a:
    $a.remove($b)

$vdict[$str] = $int

$vcounter[$str] += $int

$vgroups[$str].append($int)

$a = defaultdict(int)
for $i in $iter:
    $a[$Num] += $i
out.append(dict($a))

$a = defaultdict(lambda: len($a))
out.append([$a[$Str] for $i in $iter])

$a = defaultdict(lambda: defaultdict(set))
$a[$str][$int].add($int)
out.append({key: dict(inner) for key, inner in $a.items()})

! del $vcounter[$str]

! $vcounter.update($dict)

!= $vcounter += $counter

$vdict.update($dict)

$a = $vdict
$a.update(($Str, len($a)) for $i in $iter)

$a, $b = $vdict, $str
if $b in $a:
    del $a[$b]

$a, $b = $vdict, $str
$a[$b] = $a.pop($b, 0) + 1

if $test:
    $block

if $test:
    $block
elif $test:
    $block
else:
    $block

= if $test:
    $return

for $i in $iter:
    $Loop

for $i in $iter:
    $Loop
else:
    $block

for $i in $iter:
    if $Test:
        continue
    $Loop
    if $Test:
        break
else:
    $block

for $k, $i in list($dict.items())[:4]:
    $Loop

~ $a = 0
for $i in $fset:
    if $Test:
        $a += $Int
out.append($a)

$i = $int % 4
while $i:
    $i -= 1
    $Loop
else:
    $block

$i = $int % 3
while True:
    $i += 1
    if $i > 2 or $Test:
        break
    $Loop

$a = list($tuple[:3])
while $a:
    $i = $a.pop()
    $Loop

assert $test or True, "never"

match $tuple:
    case ():
        $block
    case ($i,) | (0, $i):
        $Block
    case ($i, *$a) if $Test:
        out.append($a)

match $node:
    case Leader(level=$i) if $Test:
        $Block
    case Node($i, Mode.IDLE | Mode.DONE, None):
        $Block
    case _:
        $block

match $any:
    case {"a": int($i), **$a}:
        out.append((len($a), $i))
    case True | None | "a":
        $block
    case Pair(1) | [_] as $a:
        out.append($a)

= def $a($i, $j=$int, *, $k=$str):
    $Body
    if $Test:
        return $Int
    return $Int
$vfun = $a

= def $a($i):
    $Body
    for $j in $iter:
        if $j == $i:
            return
        yield $j
        $Body
    yield from $iter
$viter = $a($int)

def $a():
    yield
    $Body
    yield $int
for $b in $a():
    out.append($b)
    if $test:
        break

= $a = lambda: $vint
$vint = $int
out.append($a())

= $a = ($Int for $i in $iter)
$block
out.append(list($a))

! $vlist.sort()

! $vlist.reverse()

! $vlist.remove($int)

! $vlist[:1] = $tuple[:2]

! $vlist[$int] = $int

! del $vlist[$int]

! del $vdict[$str]

! $vdict[$str] += 1

! $vset.remove($int)

! $vset.clear()

! $tuple[0] = 1

!= $vset &= $fset

!= $vlist += $iter

!= $vint, $vopt = $tuple

!= $vint, $vopt, *$vlist = $iter

*! $a, $b = $endless

! assert $test

! if $test:
    raise ValueError

! if $test:
    $a = $int
if $test:
    out.append($a)

! for $i in $iter:
    pass
out.append($i)

! $a = $int
del $a

! $a = $vlist
for $i in $a:
    if len($a) < 5 and $Test:
        $a.append($i)

! $a = $vdict
for $k in $a:
    if $Test:
        $a[$k[:1] + "x"] = 1

! $a = $vdict
$b = $a.values()
$a[$str] = $int
out.append(list($b))

! $a = $vlist
$b = zip($a, $tuple)
$a.insert(0, $int)
out.append(list($b))

! $a = $vdict
for $k, $i in zip($a, $tuple[:3]):
    $a[$Str] = $i

! $a = $vlist
$b = unfollowed($a)
$a.append($int)
out.append($b)

! $a = iter($iter)
out.append((next($a, None), list($a)))

! $a = ($Int for $i in $iter)
out.append((sum($a), sum($a)))

! try:
    out.append(4 // $int)
except ZeroDivisionError:
    $block
finally:
    $block

! with suppress(IndexError):
    out.append($tuple[1])

! $a = 0
def $b($i):
    nonlocal $a
    $a += $i
$b($int)
out.append($a)

! @doubled
def $a($i):
    return $Int
out.append($a($int))

! $a = Meter()
$a.total = $int
out.append($a.total)

! $a = Meter()
out.append(($a.add($int), $a.add($int)))

! $a = deque($tuple)
$a.appendleft($int)
out.append(list($a))

! $a = totals()
next($a)
out.append(($a.send($int), $a.send($int)))

! def $a():
    yield $int
    return 1
out.append(list($a()))

! class $a:
    size = 2
out.append($a.size)

! import math
out.append(math.floor($num))
""")

# Most of these are ill typed, on either side.
EXPRESSIONS["any"] += [
    f"! ($operand {operator} $operand)" for operator in ("+", "-", "|", "&", "<=", ">=", "==", "in")
]
STATEMENTS += [f"! $a = $operand\n$a {operator}= $operand\nout.append($a)" for operator in "+-|&"]
