package io.skep.network.overlay;

import io.skep.network.kernel.Pinger;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** A fake pinger for which all hosts reply, except those marked as dead. */
final class FakePinger implements Pinger {
    private final Set<InetAddress> dead;
    private final Map<InetAddress, Integer> asked;
    private final List<InetAddress> answers = new ArrayList<>();

    /** @param asked counts the pings per host */
    FakePinger(Set<InetAddress> dead, Map<InetAddress, Integer> asked) {
        this.dead = dead;
        this.asked = asked;
    }

    @Override
    public void ping(InetAddress host) {
        asked.merge(host, 1, Integer::sum);
        if (!dead.contains(host)) {
            answers.add(host);
        }
    }

    @Override
    public List<InetAddress> replies() {
        List<InetAddress> now = List.copyOf(answers);
        answers.clear();
        return now;
    }

    @Override
    public void close() {
        answers.clear();
    }
}
