/**
 * End-to-end tests that run real daemons on hosts made of network namespaces, driven by the real Docker CLI. Behaviour
 * that must match Docker Swarm is also tested against real Docker Engines, which validates the tests themselves.
 */
@NullMarked
package io.skep.e2e;

import org.jspecify.annotations.NullMarked;
