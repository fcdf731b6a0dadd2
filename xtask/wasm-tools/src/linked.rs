//! What refers to what in a wasm that was linked with `--emit-relocs`. Functions and data are known by where they lie in the file.

use std::collections::BTreeMap;
use std::error::Error;
use std::ops::Range;

use wasmparser::{
    ExternalKind, FunctionBody, KnownCustom, Linking, Parser, Payload, RelocationType, SymbolInfo, TypeRef,
};

use crate::indices;

#[derive(Default)]
pub(crate) struct Linked<'w> {
    pub(crate) bodies: Vec<FunctionBody<'w>>,
    /// The instructions of each function, and the bytes of each piece of data. Texts may overlap.
    pub(crate) parts: Vec<Range<usize>>,
    pub(crate) exported: Vec<Range<usize>>,
    /// Where a reference stands, and the part that it names.
    pub(crate) references: BTreeMap<usize, Range<usize>>,
}

impl<'w> Linked<'w> {
    pub(crate) fn read(wasm: &'w [u8]) -> Result<Self, Box<dyn Error>> {
        let mut linked = Self::default();
        let (mut sections, mut functions, mut segments, mut exports) = (vec![], vec![], vec![], vec![]);
        for payload in Parser::new(0).parse_all(wasm) {
            let payload = payload?;
            sections.extend(payload.as_section().map(|(_, section)| section.start as usize));
            match payload {
                Payload::ImportSection(imports) => {
                    for import in imports.into_imports() {
                        functions.extend(matches!(import?.ty, TypeRef::Func(_)).then_some(0..0));
                    }
                }
                Payload::ExportSection(section) => exports = section.into_iter().collect::<Result<_, _>>()?,
                Payload::CodeSectionEntry(body) => {
                    functions.push(indices(body.get_operators_reader()?.original_position()..body.range().end - 1));
                    linked.bodies.push(body);
                }
                Payload::DataSection(section) => {
                    for segment in section {
                        segments.push(segment.map(|segment| segment.range.end as usize - segment.data.len())?);
                    }
                }
                Payload::CustomSection(section) => match section.as_known() {
                    KnownCustom::Linking(tables) => {
                        for table in tables {
                            let Linking::SymbolTable(symbols) = table? else { continue };
                            for symbol in symbols {
                                linked.parts.push(part(symbol?, &functions, &segments).unwrap_or_default());
                            }
                        }
                    }
                    KnownCustom::Reloc(table) => {
                        let start = sections[table.section_index() as usize];
                        for entry in table.entries() {
                            let entry = entry?;
                            if entry.ty != RelocationType::TypeIndexLeb {
                                let part = linked.parts[entry.index as usize].clone();
                                linked.references.insert(start + entry.offset as usize, part);
                            }
                        }
                    }
                    _ => {}
                },
                _ => {}
            }
        }
        if linked.references.is_empty() {
            return Err("the wasm was not linked with --emit-relocs".into());
        }
        exports.retain(|export| export.kind == ExternalKind::Func);
        linked.exported = exports.iter().map(|export| functions[export.index as usize].clone()).collect();
        Ok(linked)
    }
}

/// Data that starts as zeros may have no bytes in the file.
fn part(symbol: SymbolInfo<'_>, functions: &[Range<usize>], segments: &[usize]) -> Option<Range<usize>> {
    match symbol {
        SymbolInfo::Func { index, .. } => Some(functions[index as usize].clone()),
        SymbolInfo::Data { symbol: Some(data), .. } => {
            let start = segments.get(data.index as usize)? + data.offset as usize;
            Some(start..start + data.size as usize)
        }
        _ => None,
    }
}
