/** {@code skep node}: node policies, drains, devices and rebalancing. */
@NullMarked
package io.skep.cli.node;

import org.jspecify.annotations.NullMarked;
