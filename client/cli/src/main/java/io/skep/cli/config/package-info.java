/** {@code skep config}: the configs of services. */
@NullMarked
package io.skep.cli.config;

import org.jspecify.annotations.NullMarked;
