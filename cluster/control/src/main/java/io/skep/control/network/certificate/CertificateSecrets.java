package io.skep.control.network.certificate;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.store.ClusterState;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The secrets that hold users' own certificates, by the names in their label.
 *
 * <p>Any operator can put any name in that label, so a secret only applies to services that its author could change
 * anyway. Scopes match labels: a stack's secret applies to that stack, and another to services that have all its
 * labels.
 */
public final class CertificateSecrets {

    private final ClusterState state;
    private final Map<String, List<Secret>> byName = new TreeMap<>();

    CertificateSecrets(ClusterState state) {
        this.state = state;
        for (Secret secret : state.secrets().values()) {
            String names = secret.getSpec().getAnnotations().getLabelsMap().get(SkepLabel.PROXY_CERTIFICATE.key());
            if (names != null && !secret.getVersionInfo().getSuperseded()) {
                for (String name : names.toLowerCase(Locale.ROOT).split("[,\\s]+", -1)) {
                    byName.computeIfAbsent(name, _ -> new ArrayList<>()).add(secret);
                }
            }
        }
    }

    /** Returns the last written secret that lists a name and applies to all these services. */
    Optional<Secret> find(String name, List<String> serviceIds) {
        return byName.getOrDefault(name, List.of()).stream()
                .filter(secret -> serviceIds.stream().allMatch(id -> appliesTo(secret, id)))
                .max(Comparator.comparingLong(
                                (Secret secret) -> secret.getMeta().getVersion().getIndex())
                        .thenComparing(Secret::getId));
    }

    private boolean appliesTo(Secret secret, String serviceId) {
        Service service = state.services().get(serviceId);
        Map<String, String> labels =
                service == null ? Map.of() : service.getSpec().getAnnotations().getLabelsMap();
        return labels.entrySet().containsAll(scope(secret).entrySet());
    }

    /** Returns the labels that a service must have. */
    static Map<String, String> scope(Secret secret) {
        Map<String, String> labels =
                new TreeMap<>(secret.getSpec().getAnnotations().getLabelsMap());
        labels.remove(SkepLabel.PROXY_CERTIFICATE.key());
        String stack = labels.getOrDefault(StackLabels.NAMESPACE, "");
        return stack.isEmpty() ? labels : Map.of(StackLabels.NAMESPACE, stack);
    }
}
