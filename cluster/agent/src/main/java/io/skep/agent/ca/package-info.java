/** Node certificates: joining a cluster, renewal and the current credentials. */
@NullMarked
package io.skep.agent.ca;

import org.jspecify.annotations.NullMarked;
