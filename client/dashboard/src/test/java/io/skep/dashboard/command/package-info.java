@NullMarked
package io.skep.dashboard.command;

import org.jspecify.annotations.NullMarked;
