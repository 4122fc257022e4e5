package io.skep.compose.spec;

import io.skep.compose.file.ComposeNode;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.List;
import java.util.Map;

/**
 * Converts a service's limits and reservations, from {@code deploy.resources} and from keys such as {@code mem_limit}.
 */
final class ResourceConverter {
    private static final long CPU_PERIOD_DEFAULT_MICROS = 100_000;

    private final StackScope scope;

    ResourceConverter(StackScope scope) {
        this.scope = scope;
    }

    SpecFields convert(ComposeNode service) {
        ComposeNode limits = service.get("deploy").get("resources").get("limits");
        ComposeNode reservations = service.get("deploy").get("resources").get("reservations");
        ComposeNode memory = either(limits.get("memory"), service.get("mem_limit"));
        SpecFields limit = new SpecFields()
                .number("MemoryBytes", memory)
                .number("Pids", either(limits.get("pids"), service.get("pids_limit")));
        cpus(limit, either(limits.get("cpus"), service.get("cpus")));
        quota(limit, service);

        List<Map<String, Object>> generic = reservations.get("generic_resources").items().stream()
                .map(item -> item.get("discrete_resource_spec"))
                .map(item -> new SpecFields()
                        .object(
                                "DiscreteResourceSpec",
                                new SpecFields().copy("Kind", item.get("kind")).number("Value", item.get("value")))
                        .toMap())
                .toList();
        SpecFields reservation = new SpecFields()
                .number("MemoryBytes", either(reservations.get("memory"), service.get("mem_reservation")))
                .put("GenericResources", generic);
        cpus(reservation, reservations.get("cpus"));

        SpecFields resources = new SpecFields()
                .objectIf(limits.isPresent() || !limit.toMap().isEmpty(), "Limits", limit)
                .objectIf(reservations.isPresent() || !reservation.toMap().isEmpty(), "Reservations", reservation)
                .number("MemorySwappiness", service.get("mem_swappiness"));
        swap(resources, service.get("memswap_limit"), memory.number());
        return resources;
    }

    /** Returns whichever of two equivalent keys is present, and reports conflicting values. */
    ComposeNode either(ComposeNode first, ComposeNode second) {
        if (first.isPresent()
                && second.isPresent()
                && (first.number() != second.number() || first.decimal().compareTo(second.decimal()) != 0)) {
            scope.diagnostics().error(second, "differs from " + first.path() + "; remove one");
        }
        return first.or(second);
    }

    private static void cpus(SpecFields spec, ComposeNode cpus) {
        if (cpus.isPresent()) {
            spec.put("NanoCPUs", cpus.decimal().multiply(BigDecimal.TEN.pow(9)).longValue());
        }
    }

    private void quota(SpecFields limit, ComposeNode service) {
        ComposeNode quota = service.get("cpu_quota");
        ComposeNode period = service.get("cpu_period");
        if (quota.number() <= 0) {
            if (period.isPresent()) {
                scope.diagnostics().note(period, "has no effect without cpu_quota");
            }
        } else if (limit.toMap().containsKey("NanoCPUs")) {
            scope.diagnostics().error(quota, "cpu_quota and cpus exclude each other; remove one");
        } else {
            BigInteger nanoCpus = BigInteger.valueOf(quota.number())
                    .multiply(BigInteger.TEN.pow(9))
                    .divide(BigInteger.valueOf(period.number() > 0 ? period.number() : CPU_PERIOD_DEFAULT_MICROS));
            limit.put(
                    "NanoCPUs", nanoCpus.min(BigInteger.valueOf(Long.MAX_VALUE)).longValue());
        }
    }

    /** Compose's limit covers memory plus swap, while the service spec's covers only swap. */
    private void swap(SpecFields resources, ComposeNode total, long memoryBytes) {
        if (total.number() == 0) {
            return;
        }
        if (memoryBytes <= 0 || (total.number() > 0 && total.number() < memoryBytes)) {
            scope.diagnostics().error(total, "needs a memory limit that is not larger; set mem_limit");
        } else {
            resources.put("SwapBytes", total.number() < 0 ? -1 : total.number() - memoryBytes);
        }
    }
}
