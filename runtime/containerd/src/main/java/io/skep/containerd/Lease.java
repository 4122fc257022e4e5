package io.skep.containerd;

import io.grpc.ClientInterceptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.common.Digests;
import io.skep.common.label.SkepLabel;
import io.skep.containerd.leases.AddResourceRequest;
import io.skep.containerd.leases.CreateRequest;
import io.skep.containerd.leases.DeleteRequest;
import io.skep.containerd.leases.ListRequest;
import io.skep.containerd.leases.Resource;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

/**
 * A containerd lease, which protects the resources of one operation from garbage collection until they are referenced.
 *
 * <p>A lease that was not released because the engine was killed expires after a day. Until then, a retry can reuse its
 * resources.
 */
public final class Lease {
    private static final Duration LIFETIME = Duration.ofHours(24);
    private static final String EXPIRY = "containerd.io/gc.expire";
    private static final String FLAT = "containerd.io/gc.flat";

    private final Containerd containerd;
    private final String id;

    private Lease(Containerd containerd, String id) {
        this.containerd = containerd;
        this.id = id;
    }

    /**
     * Creates a lease.
     *
     * @param purpose the same for all attempts at one operation
     */
    public static Lease create(Containerd containerd, String purpose, Instant now) {
        String id = "skep-" + UUID.randomUUID();
        var _ = containerd
                .leases()
                .create(CreateRequest.newBuilder()
                        .setId(id)
                        .putLabels(
                                EXPIRY,
                                now.plus(LIFETIME)
                                        .truncatedTo(ChronoUnit.SECONDS)
                                        .toString())
                        // Hashed because labels are limited in length.
                        .putLabels(SkepLabel.LEASE_PURPOSE.key(), hash(purpose))
                        .build());
        return new Lease(containerd, id);
    }

    /**
     * Creates a lease without expiry. It is flat: it protects its resources, but not those that they reference.
     *
     * @param id an existing lease with this ID is reused
     * @param labels describe the purpose of the lease
     */
    public static Lease permanent(Containerd containerd, String id, Map<String, String> labels) {
        try {
            var _ = containerd
                    .leases()
                    .create(CreateRequest.newBuilder()
                            .setId(id)
                            .putAllLabels(labels)
                            .putLabels(FLAT, "true")
                            .build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) {
                throw e;
            }
        }
        return new Lease(containerd, id);
    }

    /** Returns the values of a label, by lease ID. */
    public static Map<String, String> findByLabel(Containerd containerd, String label) {
        Map<String, String> found = new HashMap<>();
        containerd
                .leases()
                .list(ListRequest.getDefaultInstance())
                .getLeasesList()
                .forEach(each -> {
                    String value = each.getLabelsMap().get(label);
                    if (value != null) {
                        found.put(each.getId(), value);
                    }
                });
        return found;
    }

    private static String hash(String purpose) {
        return Digests.of(purpose.getBytes(StandardCharsets.UTF_8));
    }

    /** Returns an interceptor that runs calls under this lease. */
    public ClientInterceptor interceptor() {
        return Containerd.withLease(id);
    }

    /** Protects a blob. The caller must check afterwards that it still exists. */
    public void addContent(String digest) {
        add(digest, "content");
    }

    /** Protects a snapshot and its parents. The caller must check afterwards that it still exists. */
    public void addSnapshot(String snapshotter, String name) {
        add(name, "snapshots/" + snapshotter);
    }

    private void add(String resource, String type) {
        AddResourceRequest request = AddResourceRequest.newBuilder()
                .setId(id)
                .setResource(Resource.newBuilder().setId(resource).setType(type))
                .build();
        var _ = Containerd.ignoreNotFound(() -> containerd.leases().addResource(request));
    }

    /**
     * Releases the lease, so that unreferenced resources can be garbage-collected.
     *
     * @param now whether to collect them synchronously
     */
    public void release(boolean now) {
        release(id, now);
    }

    /**
     * Releases all leases with this purpose, including those of earlier attempts.
     *
     * @param now whether to collect unreferenced resources synchronously
     */
    public void releaseAll(String purpose, boolean now) {
        String wanted = hash(purpose);
        containerd.leases().list(ListRequest.getDefaultInstance()).getLeasesList().stream()
                .filter(each -> wanted.equals(each.getLabelsMap().get(SkepLabel.LEASE_PURPOSE.key())))
                .forEach(each -> release(each.getId(), now));
    }

    /** Releases a lease if it exists. */
    public static void release(Containerd containerd, String id) {
        DeleteRequest request = DeleteRequest.newBuilder().setId(id).build();
        var _ = Containerd.ignoreNotFound(() -> containerd.leases().delete(request));
    }

    private void release(String which, boolean now) {
        DeleteRequest request =
                DeleteRequest.newBuilder().setId(which).setSync(now).build();
        var _ = Containerd.ignoreNotFound(() -> containerd.leases().delete(request));
    }
}
