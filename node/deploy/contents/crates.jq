# The crates that the package $package links, itself first. Each gets `uses`, the crates that it depends on.
# The input is `cargo metadata`, and $tree is `cargo tree --prefix depth`, which lists the dependencies of a crate only once.
(.packages | INDEX("\(.name)@\(.version)")) as $crates
| (reduce ($tree | splits("\n") | capture("^(?<depth>[0-9]+)(?<name>[^ ]+) v(?<version>[^ ]+)")) as $line ({path: [], uses: {}};
    "\($line.name)@\($line.version)" as $id
    | .path = .path[:$line.depth | tonumber] + [$id]
    | .uses[.path[-2] // ""] += [$id])
  | .uses) as $uses
| first($uses[""][] | select(startswith($package + "@"))) as $root
| def with_dependencies: (. + [$uses[.[]] // [] | .[]] | unique) as $more | if $more == . then . else $more | with_dependencies end;
  [$root] + (([$root] | with_dependencies) - [$root])
| map($crates[.] + {id: ., uses: ($uses[.] // [] | unique)})
