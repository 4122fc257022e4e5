package io.skep.control.network.certificate;

import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The services that get a name's certificate and key as files. */
public final class KeyHolders {
    private KeyHolders() {}

    public static List<String> names(ServiceSpec spec) {
        return spec.getTask().getContainer().getHostOptions().getTlsNamesList();
    }

    public static Map<String, List<Service>> byName(ClusterState state) {
        Map<String, List<Service>> holders = new TreeMap<>();
        for (Service service : state.services().values()) {
            names(service.getSpec())
                    .forEach(name -> holders.computeIfAbsent(name, _ -> new ArrayList<>())
                            .add(service));
        }
        return holders;
    }
}
