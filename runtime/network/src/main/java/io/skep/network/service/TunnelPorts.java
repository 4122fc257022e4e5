package io.skep.network.service;

import io.skep.network.service.ServiceNetwork.Port;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Numbers a task's ports inside the tunnel of the routing mesh. All nodes derive the same numbers from the task's list.
 *
 * <p>An ingress port keeps its published number. A bound port gets the lowest free one instead: a task may have one
 * published number on several addresses, and nodes that have not seen the change still send to the published number
 * while an update turns an ingress port into a bound one.
 */
final class TunnelPorts {
    private TunnelPorts() {}

    static Map<Port, Integer> of(List<Port> ports) {
        Set<Integer> published = new HashSet<>();
        ports.forEach(port -> published.add(port.published()));
        Map<Port, Integer> numbers = new HashMap<>();
        int last = 0;
        for (Port port : ports) {
            if (port.address() == null) {
                numbers.put(port, port.published());
            } else {
                do {
                    last++;
                } while (published.contains(last));
                numbers.put(port, last);
            }
        }
        return numbers;
    }
}
