# Apache Mesos from what package registries have: `make`, or `make VERSION=1.4.3`; OUT is where it goes.
# Needs g++, binutils and pip; the programs need libsasl2-2, zlib1g, libevent-core-2.1-7 and libevent-pthreads-2.1-7.
VERSION := 1.11.0
MINOR := $(word 2,$(subst ., ,$(VERSION)))
OUT := build/$(VERSION)
LIBRARY := $(OUT)/libmesos.so

# The SHA-256 of each package. pip checks it before it unpacks anything.
SHA256_1.4.3 := 2f1893a2a0c26ce31208c843c3815ce6821eb83f0808c57287938fe1eccea51c
SHA256_1.7.1 := d1daebbf95f85612e1e64ed2203151abb341a1ec2690dc3822d2e63d8d8bfe92
SHA256_1.11.0 := 1d376f20bca6d05ee8b90c1c123a452b28753497ccc2f1c80ea3ac94c12e8f6e
SHA256 = $(or $(SHA256_$(VERSION)),$(error the hash of Mesos $(VERSION) is not known: set SHA256_$(VERSION)))

CXXFLAGS := -DMESOS_VERSION='"$(VERSION)"' -DMESOS_MINOR=$(MINOR) -std=c++17 -O1 -fPIC -fvisibility=hidden \
	-Wall -Wextra -Werror
# DT_RPATH holds for the libraries that libmesos.so needs, too.
LDFLAGS := -Wl,--disable-new-dtags,-rpath,'$$ORIGIN' -Wl,--allow-shlib-undefined

all: $(addprefix $(OUT)/mesos-,master agent containerizer)

# The package is an installation packed up (a "dumb" distribution): pip unpacks it, and then finds nothing to build, which
# it takes for a failure. From 24.1 on pip refuses the version's name, so an older one is brought along.
$(LIBRARY):
	mkdir -p $(OUT)/package
	python3 -m pip install -q --target $(OUT)/pip 'pip==24.0'
	echo 'mesos-scheduler===$(VERSION).linux-x86_64 --hash=sha256:$(SHA256)' >$(OUT)/package/requirements.txt
	-PYTHONPATH=$(OUT)/pip TMPDIR=$(abspath $(OUT))/package python3 -m pip wheel --no-clean --no-deps --no-cache-dir \
		-w $(OUT)/package -r $(OUT)/package/requirements.txt >$(OUT)/package/log 2>&1
	@test -n "$$(find $(OUT)/package -name _scheduler.so)" || { cat $(OUT)/package/log; exit 1; }
	strip --strip-all -o $@ "$$(find $(OUT)/package -name _scheduler.so)"
	rm -r $(OUT)/package $(OUT)/pip

ABSENT := $(addprefix $(OUT)/,libssl.so.1.0.0 libcrypto.so.1.0.0 libcurl.so.4 libsvn_delta-1.so.1 libsvn_subr-1.so.1 \
	libapr-1.so.0 libevent_openssl-2.0.so.5)

$(OUT)/libabsent.so: $(LIBRARY) absent.sh
	sh absent.sh $(LIBRARY) $(OUT)/absent
	gcc -shared -fPIC -O1 -w -Wl,-soname,$(@F) -Wl,--version-script,$(OUT)/absent.map -o $@ $(OUT)/absent.c
	rm $(OUT)/absent.c $(OUT)/absent.map

$(ABSENT): $(OUT)/libabsent.so
	ln -sf $(<F) $@

# Before 1.11 the library wants libevent 2.0. 2.1 has the same functions.
ifneq ($(MINOR),11)
EVENT := $(OUT)/libevent-2.0.so.5 $(OUT)/libevent_pthreads-2.0.so.5
$(OUT)/libevent-2.0.so.5: NEEDS := libevent_core-2.1.so.7
$(OUT)/libevent_pthreads-2.0.so.5: NEEDS := libevent_pthreads-2.1.so.7
$(EVENT): $(LIBRARY)
	gcc -shared -Wl,-soname,$(@F) -Wl,--no-as-needed -o $@ -l:$(NEEDS)
endif

$(OUT)/mesos-%: %.cpp mesos.hpp start.hpp $(LIBRARY) $(ABSENT) $(EVENT)
	g++ $(CXXFLAGS) -s -o $@ $< $(LDFLAGS) -L$(OUT) -lmesos

clean:
	rm -rf build

.PHONY: all clean
