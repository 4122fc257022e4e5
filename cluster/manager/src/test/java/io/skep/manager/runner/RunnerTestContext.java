package io.skep.manager.runner;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import java.time.Duration;
import java.util.List;

/** A real host on a {@link FakeManager}. A test adds runners to the host, and lets virtual time pass. */
public final class RunnerTestContext {
    public final FakeManager manager = new FakeManager();
    public final NodeConditions conditions = new NodeConditions(manager::now);
    public final RunnerHost host =
            new RunnerHost(() -> FakeManager.NODE_ID, conditions, manager::now, manager::newThread);

    /** Lets time pass in the host's periods. After each, all jobs have done what they can. */
    public void run(Duration time) throws InterruptedException {
        for (long left = time.dividedBy(RunnerHost.PERIOD); left > 0; left--) {
            tick();
        }
    }

    /** Lets one period pass. */
    public void tick() throws InterruptedException {
        manager.settle();
        manager.advance(RunnerHost.PERIOD);
        manager.settle();
        host.check(manager);
        manager.settle();
    }

    /** Returns the purposes of the runners that are reported as failing. */
    public List<String> failing() {
        return conditions.all().stream()
                .map(NodeConditions.Active::condition)
                .filter(condition -> condition.type() == NodeCondition.Type.BACKGROUND_WORK)
                .map(NodeCondition::subject)
                .toList();
    }

    /** Stops the host, and waits for its jobs. */
    public void stop() throws InterruptedException {
        host.close();
        manager.settle();
    }
}
