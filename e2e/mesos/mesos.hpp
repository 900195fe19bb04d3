// The few declarations of Mesos that our programs need, written from the names that the library exports. A class's members
// are not declared: its constructor, which is in the library, initialises the storage that `Opaque` reserves.
// MESOS_MINOR is 4, 7 or 11, for Mesos 1.4.3, 1.7.1 or 1.11.0.
#pragma once

#undef unix

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <memory>
#include <new>
#include <string>
#include <typeinfo>
#include <vector>

#include <cxxabi.h>

// Storage for an object whose members only the library knows. It is larger than any of them, and nothing copies one.
template <std::size_t bytes>
struct Opaque {
    Opaque() = default;
    Opaque(const Opaque&) = delete;
    alignas(8) char storage[bytes];
};

// Values that are passed to and from the library, so these have its layout.

struct InPlace {};

template <typename T>
class Option {
public:
    Option() : absent(1) {}
    explicit Option(InPlace) : absent(0) { new (&value) T; }
    Option(const T& value) : absent(0) { new (&this->value) T(value); }
    Option(const Option& other) : absent(other.absent) {
        if (!absent) new (&value) T(other.value);
    }
    ~Option() {
        if (!absent) value.~T();
    }
    explicit operator bool() const { return !absent; }
    const T& operator*() const { return value; }
    const T* operator->() const { return &value; }
    T* operator->() { return &value; }

private:
    std::uint32_t absent;
    union {
        T value;
    };
};

struct Error {
    std::string message;
};

template <typename T, typename E = Error>
struct Try {
    Option<T> value;
    Option<E> error;
};

struct Nothing {};

class Duration {
public:
    static Try<Duration> parse(const std::string& text);
    std::int64_t nanoseconds;
};

namespace flags {

struct Warnings {
    std::vector<std::string> messages;
};

class FlagsBase {
public:
    Try<Warnings> load(const Option<std::string>& prefix, int argc, const char* const* argv, bool unknowns,
                       bool duplicates);
    std::string usage(const Option<std::string>& message) const;
    std::map<std::string, std::string> buildEnvironment(const Option<std::string>& prefix) const;
};

}  // namespace flags

namespace process {

class ProcessBase;

class UPID : Opaque<1024> {
public:
    ~UPID() {}
};

bool initialize(const Option<std::string>& delegate, const Option<std::string>& readwrite_realm,
                const Option<std::string>& readonly_realm);
UPID spawn(ProcessBase* process, bool manage);
bool wait(const UPID& process, const Duration& atMost);

class RateLimiter;

template <typename T>
class Owned {
    std::shared_ptr<void> data;
};

namespace ID {
std::string generate(const std::string& prefix);
}

namespace network {

namespace unix {
class Address;
}

namespace internal {
template <typename Address>
class Socket {
    std::shared_ptr<void> implementation;
};
}  // namespace internal

}  // namespace network

}  // namespace process

namespace zookeeper {

struct Authentication {
    std::string scheme;
    std::string credentials;
};

}  // namespace zookeeper

namespace mesos {

class Authorizer;
class SecretGenerator;

class SecretResolver {
public:
    static Try<SecretResolver*> create(const Option<std::string>& module);
};

namespace slave {

class ResourceEstimator {
public:
    static Try<ResourceEstimator*> create(const Option<std::string>& module);
};

class QoSController {
public:
    static Try<QoSController*> create(const Option<std::string>& module);
};

}  // namespace slave

namespace allocator {
class Allocator;
}

namespace log {

class Log : Opaque<1024> {
public:
    Log(int quorum, const std::string& path, const std::string& servers, const Duration& timeout,
        const std::string& znode, const Option<zookeeper::Authentication>& authentication, bool initialize,
        const Option<std::string>& metrics);
};

}  // namespace log

namespace state {

class Storage {};

class LogStorage : public Storage, Opaque<1024> {
public:
    LogStorage(log::Log* log, std::size_t diffs_between_snapshots);
};

// In the library all of its functions are inline: this is a whole one.
class State {
public:
    explicit State(Storage* storage) : storage(storage) {}
    virtual ~State() {}

private:
    Storage* storage;
};

}  // namespace state

namespace master {

namespace contender {

class MasterContender {
public:
    static Try<MasterContender*> create(const Option<std::string>& zk, const Option<std::string>& module,
                                        const Option<Duration>& session);
};

}  // namespace contender

namespace detector {

class MasterDetector {
public:
    static Try<MasterDetector*> create(const Option<std::string>& zk, const Option<std::string>& module,
                                       const Option<Duration>& session);
};

}  // namespace detector

}  // namespace master

namespace internal {

class Files : Opaque<1024> {
public:
    Files(const Option<std::string>& realm, const Option<Authorizer*>& authorizer);
};

class VersionProcess : Opaque<16384> {
public:
    VersionProcess();
};

namespace logging {

class Flags : Opaque<4096> {
public:
    Flags();
};

#if MESOS_MINOR < 7
void initialize(const std::string& program, const Flags& flags, bool signals);
#else
void initialize(const std::string& program, bool signals, const Option<Flags>& flags);
#endif

}  // namespace logging

namespace master {

class Flags : Opaque<65536> {
public:
    Flags();
};

class Registrar : Opaque<4096> {
public:
    Registrar(const Flags& flags, state::State* state, const Option<std::string>& realm);
};

class Master : Opaque<262144> {
public:
    Master(mesos::allocator::Allocator* allocator, Registrar* registrar, Files* files,
           mesos::master::contender::MasterContender* contender, mesos::master::detector::MasterDetector* detector,
           const Option<Authorizer*>& authorizer, const Option<std::shared_ptr<process::RateLimiter>>& removals,
           const Flags& flags);
};

namespace allocator {

class DRFSorter;

#if MESOS_MINOR < 11
template <typename RoleSorter, typename FrameworkSorter, typename QuotaRoleSorter>
#else
template <typename RoleSorter, typename FrameworkSorter>
#endif
class HierarchicalAllocatorProcess;

template <typename Process>
class MesosAllocator : Opaque<1024> {
public:
    MesosAllocator();
    static Try<mesos::allocator::Allocator*> create();
};

}  // namespace allocator

}  // namespace master

class PendingFutureTracker;

namespace slave {

class VolumeGidManager;
class CSIServer;

class Flags : Opaque<65536> {
public:
    Flags();
};

class Fetcher : Opaque<4096> {
public:
    Fetcher(const Flags& flags);
};

class GarbageCollector : Opaque<4096> {
public:
    GarbageCollector(const std::string& work_dir);
};

class Containerizer {
public:
#if MESOS_MINOR < 7
    static Try<Containerizer*> create(const Flags& flags, bool local, Fetcher* fetcher, SecretResolver* secrets);
#elif MESOS_MINOR < 11
    static Try<Containerizer*> create(const Flags& flags, bool local, Fetcher* fetcher, GarbageCollector* gc,
                                      SecretResolver* secrets);
#else
    static Try<Containerizer*> create(const Flags& flags, bool local, Fetcher* fetcher, GarbageCollector* gc,
                                      SecretResolver* secrets, VolumeGidManager* volume_gids,
                                      PendingFutureTracker* futures, CSIServer* csi);
#endif
};

#if MESOS_MINOR < 7
#define TaskStatusUpdateManager StatusUpdateManager
#endif

class TaskStatusUpdateManager : Opaque<4096> {
public:
    TaskStatusUpdateManager(const Flags& flags);
};

// What `mesos-containerizer launch` is: it becomes the executor, once the agent has put it into its cgroups.
class MesosContainerizerLaunch : Opaque<65536> {
public:
    struct Flags : Opaque<16384> {
        Flags();
    };
    flags::FlagsBase* getFlags();
    int execute();
};

class Slave : Opaque<262144> {
public:
    Slave(const std::string& id, const Flags& flags, mesos::master::detector::MasterDetector* detector,
          Containerizer* containerizer, Files* files, GarbageCollector* gc, TaskStatusUpdateManager* updates,
          mesos::slave::ResourceEstimator* estimator, mesos::slave::QoSController* qos,
#if MESOS_MINOR >= 7
          SecretGenerator* secrets,
#endif
#if MESOS_MINOR >= 11
          VolumeGidManager* volume_gids, PendingFutureTracker* futures, process::Owned<CSIServer>&& csi,
          const Option<process::network::internal::Socket<process::network::unix::Address>>& socket,
#endif
          const Option<Authorizer*>& authorizer);
};

}  // namespace slave

}  // namespace internal

}  // namespace mesos

// Classes that lie at an offset in their heirs which only the objects themselves tell: their virtual bases.
extern const std::type_info flags_base_type asm("_ZTIN5flags9FlagsBaseE");
extern const std::type_info process_base_type asm("_ZTIN7process11ProcessBaseE");

inline void* virtual_base(void* object, const std::type_info& base) {
    const std::type_info* type = (*static_cast<const std::type_info***>(object))[-1];
    if (!type->__do_upcast(static_cast<const abi::__class_type_info*>(&base), &object)) std::abort();
    return object;
}

inline flags::FlagsBase* flags_base(void* flags) {
    return static_cast<flags::FlagsBase*>(virtual_base(flags, flags_base_type));
}

inline process::ProcessBase* process_base(void* process) {
    return static_cast<process::ProcessBase*>(virtual_base(process, process_base_type));
}
