//! The order in which `operator/src`, `marathon/src` and `cli/src` can be read: each layer imports only those before it, no command imports
//! another, and files do not import each other in a cycle.

#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use syn::visit::{self, Visit};
use syn::{Attribute, ItemMod, ItemUse, UseTree};

const OPERATOR: &[&str] = &[
    "runtime",
    "external",
    "state",
    "objects",
    "status",
    "plan",
    "controller",
    "apps",
    "command",
];
const MARATHON: &[&str] = &[
    "settings", "error", "mesos", "engine", "storage", "leader", "ui", "api", "server", "takeover", "lib",
    "main",
];
const CLI: &[&str] = &[
    "release",
    "interruption",
    "output",
    "cluster",
    "marathon",
    "backup",
    "install",
    "inspect",
    "commands",
    "lib",
    "main",
];

/// A path below the crate's root, such as `plan::members::disks`.
type Module = Vec<String>;

/// The modules that each one of a crate imports, except for its tests.
fn imports(name: &str) -> BTreeMap<Module, BTreeSet<Module>> {
    let mut modules = BTreeMap::new();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../{name}/src"));
    collect(&source, &[], &mut modules);
    let names: BTreeSet<_> = modules.keys().cloned().collect();
    let imports = |(module, file): (Module, syn::File)| {
        let mut paths = Paths {
            module: &module,
            names: BTreeMap::new(),
            found: BTreeSet::new(),
        };
        paths.visit_file(&file);
        let imported = paths.found.iter().filter_map(|path| {
            // The rest of the path is an item of the module.
            let mut lengths = (1..=path.len()).rev();
            lengths.find_map(|length| names.get(&path[..length]).cloned())
        });
        let imported = imported.filter(|imported| *imported != module).collect();
        (module, imported)
    };
    modules.into_iter().map(imports).collect()
}

/// Reads the files of a folder, whose own is `mod.rs`.
fn collect(folder: &Path, module: &[String], modules: &mut BTreeMap<Module, syn::File>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
        let is_own = name == "mod";
        let module = module
            .iter()
            .cloned()
            .chain((!is_own).then_some(name))
            .collect::<Vec<_>>();
        if path.is_dir() {
            collect(&path, &module, modules);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let file = syn::parse_file(&fs::read_to_string(&path).unwrap()).unwrap();
            modules.insert(module, file);
        }
    }
}

/// Finds the paths in a file that lead into the crate.
struct Paths<'a> {
    module: &'a Module,
    /// What the imported names stand for.
    names: BTreeMap<String, Module>,
    found: BTreeSet<Module>,
}

impl Paths<'_> {
    fn add(&mut self, path: &[String]) -> Option<Module> {
        let supers = path.iter().take_while(|name| *name == "super").count();
        let absolute = match path[0].as_str() {
            "crate" => path[1..].to_vec(),
            "self" => [self.module, &path[1..]].concat(),
            "super" => [&self.module[..self.module.len() - supers], &path[supers..]].concat(),
            name => [self.names.get(name)?, &path[1..]].concat(),
        };
        self.found.insert(absolute.clone());
        Some(absolute)
    }

    fn add_use(&mut self, tree: &UseTree, path: &mut Vec<String>) {
        let name = match tree {
            UseTree::Path(next) => {
                path.push(next.ident.to_string());
                self.add_use(&next.tree, path);
                path.pop();
                return;
            }
            UseTree::Group(group) => {
                for tree in &group.items {
                    self.add_use(tree, path);
                }
                return;
            }
            UseTree::Name(name) => (name.ident.to_string(), name.ident.to_string()),
            UseTree::Rename(name) => (name.ident.to_string(), name.rename.to_string()),
            UseTree::Glob(_) => ("self".to_owned(), "*".to_owned()),
        };
        let (original, alias) = name;
        let is_module = original == "self" && !path.is_empty();
        let full: Vec<_> = path
            .iter()
            .cloned()
            .chain((!is_module).then_some(original))
            .collect();
        let alias = if is_module {
            path.last().unwrap().clone()
        } else {
            alias
        };
        if let Some(absolute) = self.add(&full) {
            self.names.insert(alias, absolute);
        }
    }
}

fn is_test(attributes: &[Attribute]) -> bool {
    let mut lists = attributes
        .iter()
        .filter_map(|attribute| attribute.meta.require_list().ok());
    lists.any(|list| list.path.is_ident("cfg") && list.tokens.to_string() == "test")
}

impl Visit<'_> for Paths<'_> {
    fn visit_item_mod(&mut self, module: &ItemMod) {
        if !is_test(&module.attrs) {
            let name = module.ident.to_string();
            let child = [self.module, &[name.clone()][..]].concat();
            self.names.insert(name, child);
            visit::visit_item_mod(self, module);
        }
    }

    // `pub(in crate::engine)` imports nothing.
    fn visit_visibility(&mut self, _: &syn::Visibility) {}

    fn visit_item_use(&mut self, item: &ItemUse) {
        self.add_use(&item.tree, &mut Vec::new());
    }

    fn visit_path(&mut self, path: &syn::Path) {
        let names: Vec<_> = path
            .segments
            .iter()
            .map(|segment| segment.ident.to_string())
            .collect();
        if names.len() > 1 {
            self.add(&names);
        }
        visit::visit_path(self, path);
    }
}

#[test]
fn each_layer_imports_only_those_before_it() {
    for (name, layers) in [("operator", OPERATOR), ("marathon", MARATHON), ("cli", CLI)] {
        let place = |module: &Module| layers.iter().position(|layer| *layer == module[0]);
        let imports = imports(name);
        let all = imports
            .iter()
            .flat_map(|(module, imported)| imported.iter().map(move |other| (module, other)));
        let upwards = all.filter(|(module, other)| place(other) > place(module));
        let upwards: Vec<_> = upwards
            .map(|(module, other)| format!("{} imports {}", module.join("::"), other.join("::")))
            .collect();
        assert!(upwards.is_empty(), "{name}: {upwards:#?}");
    }
}

#[test]
fn no_command_imports_another() {
    let command = |module: &Module| module.get(1).filter(|_| module[0] == "commands").cloned();
    for (module, imported) in imports("cli") {
        for other in imported {
            let commands = command(&module).zip(command(&other));
            assert!(
                commands.is_none_or(|(own, other)| own == other),
                "{module:?} imports {other:?}"
            );
        }
    }
}

#[test]
fn no_files_import_each_other_in_a_cycle() {
    let crates = [
        "crds",
        "common",
        "sidecars",
        "operator",
        "marathon-api",
        "marathon",
        "cli",
        "e2e",
        "e2e/executors",
        "e2e/original",
        "e2e/support",
    ];
    let mut found = crates.map(|name| (name, cycles(imports(name)))).to_vec();
    found.retain(|(_, cycles)| !cycles.is_empty());
    assert!(found.is_empty(), "{found:#?}");
}

fn cycles(mut left: BTreeMap<Module, BTreeSet<Module>>) -> Vec<String> {
    // Whatever imports nothing, or is imported by nothing, is in no cycle.
    loop {
        let modules: BTreeSet<_> = left.keys().cloned().collect();
        let imported: BTreeSet<_> = left.values().flatten().cloned().collect();
        let before = left.len();
        left.retain(|module, imports| {
            imports.retain(|other| modules.contains(other));
            !imports.is_empty() && imported.contains(module)
        });
        if left.len() == before {
            break;
        }
    }
    left.iter()
        .map(|(module, imports)| format!("{} <-> {imports:?}", module.join("::")))
        .collect()
}
