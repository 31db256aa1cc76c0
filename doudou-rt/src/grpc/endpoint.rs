//! The table of a server's gRPC methods by request path, with their protobuf descriptors.

use std::collections::BTreeSet;

use connectrpc::CodecFormat;
use fnv::FnvHashMap;
use prost_reflect::{DescriptorPool, MethodDescriptor};

use super::Rpcs;
use super::json_codec::Codec;
use super::protocols::{Protocols, Target};
use crate::path::RootPath;

const HEALTH: &str = "grpc.health.v1.Health";

pub(crate) struct Endpoint {
    targets: FnvHashMap<String, Target>,
    /// The fully qualified names of the server's gRPC services, except reflection.
    pub(super) services: BTreeSet<&'static str>,
    pub(super) pool: DescriptorPool,
    pub(crate) protocols: Protocols,
}

impl Endpoint {
    /// Builds the table for the given services, or returns `None` if there are none. Fails if two
    /// services define the same protobuf name.
    pub(crate) fn new(
        all: &[&'static Rpcs],
        serves_health: bool,
        body_limit: u64,
    ) -> Result<Option<Self>, String> {
        if all.is_empty() {
            return Ok(None);
        }

        let mut targets = FnvHashMap::default();
        let mut services = BTreeSet::new();
        let mut pool = DescriptorPool::new();
        for Rpcs { name, descriptors, methods } in all.iter().copied() {
            let conflict = |reason: &str| {
                format!("can't serve `{name}` as gRPC: {reason}; give each service its own package")
            };
            pool.decode_file_descriptor_set(*descriptors)
                .map_err(|error| conflict(&error.to_string()))?;
            if !services.insert(*name) || pool.get_service_by_name(name).is_none() {
                return Err(conflict("another service has its name, or that of its file"));
            }
            targets.extend(
                methods.iter().map(|rpc| (format!("/{name}/{}", rpc.name), Target::Method(rpc))),
            );
        }
        if serves_health {
            services.insert(HEALTH);
            targets.insert(format!("/{HEALTH}/Check"), Target::HealthCheck);
            targets.insert(format!("/{HEALTH}/Watch"), Target::HealthWatch);
        }
        for version in ["v1", "v1alpha"] {
            let path = format!("/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo");
            targets.insert(path, Target::Reflection);
        }
        Ok(Some(Self { targets, services, pool, protocols: Protocols::new(body_limit) }))
    }

    /// Looks up the target of a request path. The server's root path is optional as a prefix,
    /// because many gRPC clients can't add one.
    pub(crate) fn target(&self, root: &RootPath, path: &str) -> Option<Target> {
        if let Some(target) = self.targets.get(path) {
            return Some(*target);
        }
        let below_root = path.strip_prefix(root.as_str())?;
        self.targets.get(below_root).copied()
    }

    pub(crate) fn paths(&self) -> impl Iterator<Item = &String> {
        self.targets.keys()
    }

    /// Returns the codec for a call to `path`. It converts messages if `format` is JSON, and passes
    /// them through otherwise.
    pub(crate) fn codec(&self, path: &str, format: CodecFormat) -> Codec {
        if format == CodecFormat::Json { Codec(self.descriptor(path)) } else { Codec(None) }
    }

    /// Returns the descriptor of the method that the last two segments of `path` name.
    fn descriptor(&self, path: &str) -> Option<MethodDescriptor> {
        let mut segments = path.rsplit('/');
        let method_name = segments.next()?;
        let service_name = segments.next()?;
        let service = self.pool.get_service_by_name(service_name)?;
        service.methods().find(|method| method.name() == method_name)
    }
}
