package io.skep.api.swarm;

import io.skep.api.http.ApiException;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.json.ServiceJson;
import io.skep.common.StackRecords;
import io.skep.common.json.JsonView;
import io.skep.store.ClusterState;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.Service;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Accepts a stack's rollback record only with service specs that the cluster has, or that an earlier record has.
 * Otherwise an operator could record any spec, and an administrator's rollback would deploy it.
 */
final class StackRecordCheck {
    private StackRecordCheck() {}

    static void require(ClusterState state, ConfigSpec record) {
        String name = record.getAnnotations().getName();
        Config previous = state.configs().byName(StackRecords.previousName(name));
        // The lookup is case-insensitive, but only a config with the exact record name was validated.
        boolean checked = previous != null
                && StackRecords.isRecord(previous.getSpec().getAnnotations().getName());
        Set<JsonView> recorded = new HashSet<>(previous != null && checked ? specs(previous.getSpec()) : List.of());
        for (JsonView spec : specs(record)) {
            Service service = state.services().byName(spec.text("Name"));
            if (!recorded.contains(spec) && (service == null || !spec.equals(shown(service)))) {
                throw new ApiException(
                        409,
                        "config " + name + " is named as a rollback record, but service " + spec.text("Name")
                                + " does not have the spec in it; deploy again, or choose another name");
            }
        }
    }

    /** Reads the record as the client does, with case-sensitive keys. */
    private static List<JsonView> specs(ConfigSpec record) {
        return new JsonView(JsonIn.parseTree(record.getData().toByteArray()))
                .list("Services").stream()
                        .map(service -> service.at("Spec"))
                        .filter(spec -> spec.value() != null)
                        .toList();
    }

    private static JsonView shown(Service service) {
        return new JsonView(JsonIn.parseTree(JsonOut.object(out -> ServiceJson.write(out, service, null)))).at("Spec");
    }
}
