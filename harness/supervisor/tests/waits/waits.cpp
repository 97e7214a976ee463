// Waits for argv[1] milliseconds in each way that the standard library offers, and prints how long each took.
#include <chrono>
#include <condition_variable>
#include <future>
#include <iostream>
#include <mutex>
#include <semaphore>
#include <shared_mutex>
#include <thread>

using namespace std::chrono;

template <typename Wait> static void measure(const char *name, Wait wait) {
    auto start = steady_clock::now();
    wait();
    std::cout << name << ' ' << ceil<milliseconds>(steady_clock::now() - start).count() << std::endl;
}

int main(int, char **arguments) {
    milliseconds span(std::stol(arguments[1]));
    std::cout << "ready" << std::endl;
    measure("sleep_for", [&] { std::this_thread::sleep_for(span); });
    measure("sleep_until", [&] { std::this_thread::sleep_until(system_clock::now() + span); });

    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable condition;
    auto never = [] { return false; };
    measure("wait_for", [&] { condition.wait_for(lock, span, never); });
    measure("wait_until", [&] { condition.wait_until(lock, system_clock::now() + span, never); });
    std::promise<int> promise;
    measure("future", [&] { promise.get_future().wait_for(span); });
    measure("semaphore", [&] { std::binary_semaphore(0).try_acquire_for(span); });

    std::timed_mutex timed;
    std::shared_timed_mutex shared;
    std::scoped_lock both(timed, shared);
    measure("timed_mutex", [&] { std::thread([&] { (void)timed.try_lock_for(span); }).join(); });
    measure("shared_timed_mutex", [&] { std::thread([&] { (void)shared.try_lock_shared_for(span); }).join(); });
}
